import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetWire

extension QuartetCluster {
  /// The maximum number of clients that connect at the same time.
  private static let connectingMax: Int = 8

  func client(named name: String, _ options: RunOptions) throws -> QuartetClient {
    try QuartetClient(
      nodes: addresses, options: QuartetClient.Options(name: name, timeout: options.operationTimeout, tls: tls))
  }

  /// Returns `count` clients that are connected to every reachable node, so that handshakes stay out of the
  /// measurements.
  func connect(_ count: Int, _ options: RunOptions) async throws -> [QuartetClient] {
    try System.requireOpenFiles(count * (nodes.count + 3))
    var clients: [QuartetClient] = [try client(named: "quartet-bench-0", options)]
    let silent: Set<String> = await clients[0].unreachable(among: addresses, within: .seconds(3))
    let answering: [String] = addresses.filter { !silent.contains($0) }
    while clients.count < count {
      let numbers: Range<Int> = clients.count..<min(count, clients.count + Self.connectingMax)
      for client in try numbers.map({ try client(named: "quartet-bench-\($0)", options) }) {
        if let address = await client.unreachable(among: answering, within: .seconds(30)).first {
          throw Problem(
            "\(address) stopped answering at connection \(clients.count + 1) of \(count): it is down, or --connections is too high"
          )
        }
        clients.append(client)
      }
    }
    return clients
  }
}

extension QuartetClient {
  /// It grows with each election in any keyspace.
  func sumOfTerms() async throws -> UInt64 { try await cluster().keyspaces.reduce(0) { $0 + $1.term } }

  /// Returns the addresses at which no node answers in time.
  func unreachable(among addresses: [String], within timeout: Interval) async -> Set<String> {
    await withTaskGroup(of: String?.self) { group in
      for address in addresses {
        group.addTask {
          do throws(QuartetError) {
            _ = try await self.identity(at: address, timeout: timeout)
            return nil
          } catch {
            return error.code == .unauthorised ? nil : address
          }
        }
      }
      var silent: Set<String> = []
      for await case let address? in group { silent.insert(address) }
      return silent
    }
  }
}
