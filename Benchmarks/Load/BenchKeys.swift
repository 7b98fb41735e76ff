import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork

/// The plain keys that workloads write. Each run has a prefix of its own, `bench/SEED-NUMBER/`.
enum BenchKeys {
  private static let root: String = "bench/"

  static func newPrefix(seed: UInt64) -> String { "\(root)\(seed)-\(Clock.now().nanoseconds)/" }

  /// Returns true if the key has the form that benchmark runs write. Other applications may use `bench/` too.
  private static func isBenchmarkKey(_ key: Key) -> Bool {
    let parts: [Substring] = String(decoding: key.bytes, as: UTF8.self).split(separator: "/")
    guard parts.count > 2 else { return false }
    let numbers: [Substring] = parts[1].split(separator: "-", omittingEmptySubsequences: false)
    guard numbers.count == 2, UInt64(numbers[0]) != nil, let last = UInt64(numbers[1]) else { return false }
    // In `bench/SEED-NUMBER/`, NUMBER is the machine's uptime in nanoseconds. Require at least one second, so that
    // another application's key such as `bench/2027-01/…` does not match.
    return last >= 1_000_000_000
  }

  /// Throws unless the caller may write benchmark keys, and delete them if `cleans` is set. The check is a transaction
  /// whose condition is false, so it changes nothing.
  static func requirePermission(in keyspace: Keyspace, cleans: Bool) async throws {
    let key = Key(newPrefix(seed: 0) + "probe")
    let change: Operation =
      cleans
      ? .delete(KeyRange(only: key), wantsPrevious: false) : .put(key: key, value: Value([]), wantsPrevious: false)
    do {
      _ = try await keyspace.transaction(
        Transaction(compares: [Compare(key: key, relation: .notEqual, target: .version(0))], success: [change]))
    } catch {
      let hint: String = error.code == .unauthorised ? ". See 'quartet-bench run --help' for the required role" : ""
      throw Problem(
        "cannot \(cleans ? "write and delete" : "write") under \(root) in \(keyspace.name): \(error)\(hint)")
    }
  }

  /// Removes the keys of all runs, and returns their number.
  static func removeAll(from cluster: QuartetCluster, _ options: RunOptions) async throws -> Int {
    let client: QuartetClient = try cluster.client(named: "quartet-bench", options)
    defer { client.closeBeforeExit() }
    return try await remove(under: root, from: QuartetCluster.keyspaces.map(client.keyspace))
  }

  /// Deletes key by key, because a range delete is limited to 10,000 keys and needs a wider permission.
  static func remove(under prefix: String, from keyspaces: [Keyspace]) async throws -> Int {
    var count: Int = 0
    for keyspace in keyspaces {
      for try await page in keyspace.pages(RangeQuery(range: KeyRange(prefix: Key(prefix)), keysOnly: true), size: 128)
      {
        let keys: [Key] = page.value.items.map(\.key).filter(isBenchmarkKey)
        if keys.isEmpty { continue }
        _ = try await keyspace.transaction(
          Transaction(success: keys.map { .delete(KeyRange(only: $0), wantsPrevious: false) }))
        count += keys.count
      }
    }
    return count
  }
}
