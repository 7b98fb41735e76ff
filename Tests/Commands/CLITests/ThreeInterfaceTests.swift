import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI
@testable import QuartetGateway

@Suite("Plain writes in Swift, on the command line and over HTTP", .hangLimit)
final class ThreeInterfaceTests {
  private enum Interface: CaseIterable { case swift, commandLine, http }
  private enum Kind: CaseIterable { case put, delete, rangeDelete, transaction, failureBranch, leasedPut, update, lock }

  private let node: EphemeralStore
  private let wales: Keyspace
  private let gateway: Gateway
  private let directory: String

  init() async throws {
    node = try await Quartet.ephemeral()
    wales = node.keyspace("wales")
    gateway = Gateway(client: node.client, node: "none") { _ in }
    directory = try TemporaryDirectory.make(prefix: "transactions")
  }

  deinit {
    node.stop()
    try? LocalFiles.remove(directory)
  }

  private func post(_ path: String, _ body: JSONValue, _ headers: HTTPHeaders = [:]) async throws -> JSONValue {
    let request = HTTPRequest(
      method: .post, path: "/keyspaces/wales/v3/\(path)", headers: headers, body: body.serialized())
    let response = await withCheckedContinuation { waiter in gateway.handle(request) { waiter.resume(returning: $0) } }
    return try JSONValue(parsing: response.body)
  }

  /// Returns the error's code, or nil if there is none.
  private func command(_ words: [String]) async throws -> String? {
    let said = try await run(words: ["kv"] + words + ["--keyspace", "wales", "--json", "--cluster", node.address])
    return try said.errors.split(separator: "\n").last.flatMap { try JSONValue(parsing: String($0))["error"]?.string }
  }

  private func inSwift(_ kind: Kind, _ key: String, _ end: String) async throws {
    let put: [QuartetModel.Operation] = [.put(key: key, value: "x")]
    switch kind {
    case .put: try await wales.put(key, "x")
    case .delete: try await wales.delete(key)
    case .rangeDelete: try await wales.delete(KeyRange(start: key, end: end))
    case .transaction: try await wales.transact { $0.put(key, "x") }
    case .failureBranch:
      let never = Compare(key: "absent", relation: .greater, target: .version(0))
      _ = try await wales.transaction(Transaction(compares: [never], success: [], failure: put))
    case .leasedPut: try await wales.put(key, "x", lease: wales.grantLease(.seconds(3_600)).id)
    case .update: try await wales.update(key, request: .random()) { _ in nil }
    case .lock:
      if !key.hasSuffix("/1") { try await wales.delete(key) }
      try await wales.holdingLock(key.hasSuffix("/1") ? key + "-lock" : key) { _ in }
    }
  }

  /// An interface without this kind of write sends a put. Returns the error's code, or nil if there is none.
  private func send(_ kind: Kind, _ key: String, _ end: String, by interface: Interface) async throws -> String? {
    switch interface {
    case .swift:
      do { try await inSwift(kind, key, end) } catch let error as QuartetError { return error.code.name }
      return nil
    case .commandLine:
      let file = "\(directory)/transaction.json"
      let branch: JSONValue = [kind == .transaction ? "success" : "failure": [["put": .string(key), "value": "x"]]]
      try LocalFiles.replace(file, with: branch.serialized())
      return switch kind {
      case .delete: try await command(["delete", key])
      case .rangeDelete: try await command(["delete", key, end])
      case .transaction, .failureBranch: try await command(["txn", file])
      default: try await command(["put", key, "x"])
      }
    case .http:
      let (key, end) = (JSONValue.base64(Array(key.utf8)), JSONValue.base64(Array(end.utf8)))
      let answer =
        switch kind {
        case .delete: try await post("kv/deleterange", ["key": key])
        case .rangeDelete: try await post("kv/deleterange", ["key": key, "range_end": end])
        case .transaction: try await post("kv/txn", ["success": [["request_delete_range": ["key": key]]]])
        case .failureBranch: try await post("kv/txn", ["failure": [["request_put": ["key": key]]]])
        case .leasedPut:
          try await post("kv/put", ["key": key, "lease": post("lease/grant", ["TTL": 3_600])["ID"] ?? .null])
        default: try await post("kv/put", ["key": key])
        }
      return answer["reason"]?.string
    }
  }

  @Test("No patient's row changes, and no other write is refused", arguments: ChosenSeeds.or([1]))
  func reservedRows(seed: UInt64) async throws {
    var random = SplitMix64(seed: seed)
    let prefixes = ReservedPrefixes.all
    for prefix in prefixes { try await wales.put(prefix + "1", "a record", options: .init(includingReserved: true)) }
    let before = try await wales.get(prefixes.map { $0 + "1" }).value
    // The bytes before and after "/" are "." and "0".
    let keys = prefixes.flatMap { prefix in ["", ".", "/", "/1", "/~", "0", "x/1"].map { prefix.dropLast() + $0 } }
      .map { String($0) }.sorted { Key($0) < Key($1) }
    for _ in 0..<10 {
      for interface in Interface.allCases {
        for kind in Kind.allCases {
          let place = random.below(keys.count - 3)
          let (key, end) = (keys[place], keys[place + 1 + random.below(3)])
          let isReserved = prefixes.contains { prefix in
            key.hasPrefix(prefix) || kind == .rangeDelete && Key(key) < Key(prefix) && Key(prefix) < Key(end)
          }
          let error = try await send(kind, key, end, by: interface)
          #expect(error == (isReserved ? "reservedPrefix" : nil), "seed \(seed): \(interface) \(kind) \(key) \(end)")
        }
      }
    }
    #expect(try await wales.get(prefixes.map { $0 + "1" }).value == before)
    #expect(
      try await post("kv/deleterange", ["key": .base64(Array("q/1".utf8))], ["x-including-reserved": "true"])["deleted"]
        == "1")
  }

  @Test(
    "Text and a UUID name the same write on each interface",
    arguments: ["order-17", "8F14E45F-CEEA-467F-A0D6-6F1A2B3C4D5E"])
  func idempotencyKey(text: String) async throws {
    let first = try await wales.put("desk", "1", options: WriteOptions(request: text)).revision
    try await wales.put("desk", "2")
    #expect(try await command(["put", "desk", "1", "--request-id", text]) == nil)
    let repeated = try await post("kv/put", ["key": "ZGVzaw==", "value": "MQ=="], ["x-request-id": text])
    #expect(repeated["header"]?["revision"]?.string == "\(first)")
    #expect(try await wales.get("desk").string == "2")
    #expect(try await command(["outcome", text]) == nil)
    #expect(try await command(["put", "other", "1", "--request-id", text]) == "requestReused")
  }
}
