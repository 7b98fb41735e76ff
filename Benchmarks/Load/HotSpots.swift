import QuartetBase
import QuartetBenchmarking
import QuartetModel
import QuartetNetwork
import QuartetClient
import Synchronization

/// What everybody wants at once: the head of a dispatch queue, and the last slots of the evening. Each of them does so once a
/// second, as people do.
struct HotSpots: Sendable {
  static let desks = 50
  static let callers = 200
  /// That are free at a time; when they are gone there are others.
  private static let slots = 20

  private let keyspace: Keyspace
  private let prefix: String
  /// Desks come first.
  private let number: Int

  init(_ keyspace: Keyspace, prefix: String, _ number: Int) {
    self.keyspace = keyspace
    self.prefix = prefix + "hot/"
    self.number = number
  }

  func run(_ shard: Shard) async {
    var random = SplitMix64(seed: UInt64(number), stream: 7)
    var round = 0
    while shard.isOpen() {
      let begun = Clock.now()
      var failure: String?
      do throws(QuartetError) {
        if number < Self.desks {
          while try await !claim(&random), shard.isOpen() {}
        } else {
          round = try await race(in: round, &random)
        }
      } catch {
        failure = "\(error.code) (\(error.outcome))"
      }
      let kind: OperationKind = number < Self.desks ? .claim : .race
      shard.record(kind, since: begun, failure: failure)
      try? await Task.sleep(for: .seconds(1))
    }
  }

  private func put(_ key: String) -> Operation {
    .put(key: Key(prefix + key), value: Value([UInt8](repeating: 0x71, count: 200)), wantsPrevious: false)
  }

  /// Takes the head of the queue and puts a new task at its end.
  /// - Returns: false when another desk was faster.
  private func claim(_ random: inout SplitMix64) async throws(QuartetError) -> Bool {
    let queue = RangeQuery(range: KeyRange(prefix: Key(prefix + "queue/")), limit: 1, keysOnly: true)
    let head = try await keyspace.range(queue).value.items.first
    var transaction = Transaction(success: [put("queue/\(Clock.now().nanoseconds)-\(random.next())")])
    if let head {
      transaction.compares = [Compare(key: head.key, relation: .equal, target: .modRevision(head.modRevision))]
      transaction.success.append(.delete(KeyRange(only: head.key), wantsPrevious: false))
      transaction.success.append(put("claimed/\(number)"))
    }
    return try await keyspace.transaction(transaction).value.succeeded && head != nil
  }

  /// Takes one of the slots if it is free.
  /// - Returns: the round to go on with: the next one, when too many were gone.
  private func race(in round: Int, _ random: inout SplitMix64) async throws(QuartetError) -> Int {
    let slot = "slot/\(round)/\(random.below(Self.slots))"
    let isFree = Compare(key: Key(prefix + slot), relation: .equal, target: .version(0))
    let won = try await keyspace.transaction(Transaction(compares: [isFree], success: [put(slot)])).value.succeeded
    return won || random.oneIn(3) ? round + 1 : round
  }
}
