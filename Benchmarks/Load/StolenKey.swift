import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetWire

/// The attacker in `strain stolen-key`: a client with the role `booking` that tries to exceed all its quotas.
struct StolenKey {
  static let name: String = "b/service/booking"
  private static let week: Interval = Limits.keepForMax

  private static let forging = WriteOptions(includingReserved: true)

  private let clients: [QuartetClient]

  /// Connects, then opens sessions and key leases until the cluster refuses more.
  init(_ cluster: QuartetCluster, tls: TLSFiles) async throws {
    clients = try (0..<4).map { _ in
      try QuartetClient(nodes: cluster.addresses, options: QuartetClient.Options(name: "stolen", tls: tls))
    }
    for client in clients { try await client.keyspace("england").put(Key("r/Slot/first"), [1], options: Self.forging) }
    let england = clients[0].keyspace("england")
    for command in [Self.session, Self.lease] {
      try await withThrowingTaskGroup(of: Void.self) { group in
        for _ in 0..<32 {
          group.addTask {
            do throws(QuartetError) {
              while true { _ = try await england.write(command, options: WriteOptions(resending: .once)) }
            } catch {
              guard error.code == .overloaded else { throw error }
            }
          }
        }
        try await group.waitForAll()
      }
    }
  }

  private static let session: CommandBody = .openSession(timeToLive: week)
  private static let lease: CommandBody = .transaction(Transaction(.grant(timeToLive: week)))

  func close() { for client in clients { client.close() } }

  /// Floods the cluster with watches and writes, ignoring errors, until the returned task is cancelled.
  func flood() -> Task<Void, Never> {
    let keyspaces = clients.map { $0.keyspace("england") }
    return Task.detached {
      await withTaskGroup(of: Void.self) { group in
        for number in 0..<1_200 {
          group.addTask { try? await Self.watch(Key("r/Slot/watched-\(number)"), in: keyspaces[0]) }
        }
        for number in 0..<128 {
          group.addTask {
            while !Task.isCancelled { try? await Self.write(number, in: keyspaces[1 + number % 3]) }
          }
        }
      }
    }
  }

  private static func watch(_ key: Key, in keyspace: Keyspace) async throws {
    for try await _ in try await keyspace.startWatch(key) {}
  }

  private static func write(_ number: Int, in keyspace: Keyspace) async throws {
    let key = Key("r/Slot/\(number)")
    switch number % 8 {
    case 0: _ = try await keyspace.write(session, options: WriteOptions(resending: .once))
    case 1: _ = try await keyspace.write(lease, options: WriteOptions(resending: .once))
    case 2, 3:
      try await keyspace.put(
        key, [1], options: WriteOptions(request: .random(), keepFor: week, includingReserved: true))
    case 4: try await keyspace.put(key, [UInt8](repeating: 1, count: 256 << 10), options: forging)
    default: try await keyspace.put(key, [UInt8](repeating: 1, count: 1 << 10), options: forging)
    }
  }

  /// Counts the quotas that the attacker failed to exceed, by the nodes' reports. A valid run exceeds every quota.
  static func sharesNotMet(_ cluster: QuartetCluster, _ client: QuartetClient) async throws -> Int {
    var met: Set<SharedResource> = []
    for address in cluster.addresses {
      let uses = try await client.status(at: address).facts.callers
      met.formUnion(uses.filter { $0.name == name }.flatMap(\.met))
    }
    return SharedResource.allCases.count - met.count
  }
}
