import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetSystem

/// Sends the writes of a ``FaultProbe`` to the cluster.
protocol ProbeWriter: AnyObject {
  /// Blocks and retries. Returns whether the write was acknowledged before the deadline.
  func put(_ key: Key, _ value: [UInt8], until deadline: Moment) throws -> Bool
}

/// Writes over the etcd JSON API, so Quartet and etcd get the same requests. Each write goes first to the node that
/// answered the previous one.
final class HTTPProbeWriter: ProbeWriter {
  private let client: RetryingHTTPClient
  private var node: FaultTopology.Node

  init(_ client: RetryingHTTPClient, startingAt node: FaultTopology.Node) {
    self.client = client
    self.node = node
  }

  func put(_ key: Key, _ value: [UInt8], until deadline: Moment) -> Bool {
    let body: JSONValue = ["key": .base64(key.bytes), "value": .base64(value)]
    let nodes = FaultTopology.rotation(from: node)
    let id = "\(Identifier.random())"
    guard let success = try? client.post("kv/put", body, requestID: id, to: nodes, until: deadline) else {
      return false
    }
    node = success.node
    return true
  }
}

/// Writes through Quartet's client library, as a real service does. The library chooses the nodes.
final class LibraryProbeWriter: ProbeWriter {
  private let keyspace: String
  private let tls: TLSFiles
  private let reusesConnections: Bool
  private var client: QuartetClient

  init(keyspace: String, tls: TLSFiles, reusesConnections: Bool) throws {
    self.keyspace = keyspace
    self.tls = tls
    self.reusesConnections = reusesConnections
    client = try Self.connect(tls)
  }

  deinit { client.close() }

  func put(_ key: Key, _ value: [UInt8], until deadline: Moment) throws -> Bool {
    if !reusesConnections {
      client.close()
      client = try Self.connect(tls)
    }
    let store = client.keyspace(keyspace)
    let id = Identifier.random()
    return Polling.block(until: deadline, every: RetryingHTTPClient.retryInterval) {
      let timeout = min(RetryingHTTPClient.attemptTimeout, deadline - Clock.now())
      guard timeout > .zero else { return false }
      let outcome = BlockingQueue<Bool>()
      Task {
        let reply = try? await store.put(key, Value(value), options: WriteOptions(request: id, timeout: timeout))
        outcome.put(reply != nil)
      }
      return outcome.takeFirst() == true
    }
  }

  /// Creates a client. Its threads inherit the calling thread's network namespace, so do not call this from a Swift
  /// task.
  private static func connect(_ tls: TLSFiles) throws -> QuartetClient {
    let options = QuartetClient.Options(name: "probe", tls: tls)
    return try QuartetClient(nodes: FaultTopology.nodes.map(\.clientAddress), options: options)
  }
}
