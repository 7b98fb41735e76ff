import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetSystem

/// The FHIR servers of a load test.
///
/// Before a server gets any load, it must report the id of the cluster in the cluster file. That is the cluster which
/// ``ClinicalWorkloadCheck`` has checked, and which the report describes.
struct FHIRServers: Sendable {
  /// The client that sends the load. Its connections are spread over all servers.
  let client: FHIRClient
  /// The servers of the cluster file that did not answer at the start.
  private(set) var skipped: [ServerURL] = []
  /// One extra connection to each server, for health and identity checks.
  private var probes: [(server: ServerURL, pool: HTTPPool)] = []

  init(_ options: RunOptions, _ cluster: QuartetCluster, clusterID: Identifier) async throws {
    let ownTokens: [String] = cluster.isOwn && cluster.tls != nil ? [try cluster.createToken()] : []
    let tokens: [String] = try options.tokenFile.map(Self.readTokens) ?? ownTokens
    let tls = try ClientTLS.Context(authority: options.fhirAuthority, own: tokens.isEmpty ? cluster.tls : nil)
    let listed: [ServerURL] = cluster.nodes.compactMap(\.serve).map { ServerURL(address: $0, usesTLS: false) }
    for server in options.fhirServers.isEmpty ? listed : options.fhirServers {
      do {
        probes.append((server, try await HTTPPool(servers: [server], tls: tls, connections: 1)))
      } catch {
        guard options.fhirServers.isEmpty else {
          throw Problem("\(error). To run without this server, remove its --fhir option")
        }
        skipped.append(server)
      }
    }
    guard !probes.isEmpty else { throw UsageError("the cluster file names no running FHIR server: give --fhir URL") }

    for (server, pool) in probes {
      guard try await Self.clusterID(of: server, pool, tokens: tokens) == clusterID.description else {
        throw UsageError(
          "\(server) does not serve the cluster of \(options.cluster ?? "this run"): give the right --cluster FILE")
      }
    }
    let pool = try await HTTPPool(
      servers: probes.map(\.server), tls: tls, connections: options.connectionCount(of: .quartet))
    client = FHIRClient(pool, tokens: tokens, timeout: options.operationTimeout)
  }

  private static func readTokens(_ path: String) throws -> [String] {
    let bytes: [UInt8]
    do {
      bytes = try LocalFiles.contents(of: path, limit: 1 << 20)
    } catch {
      // The error does not quote the path, because users may pass the token itself by mistake.
      throw Problem("cannot read the file given by --token-file: \(SystemText.error(error.code))")
    }
    let text: String
    do { text = try TypedText.decode(bytes) } catch { throw Problem("--token-file: \(error)") }
    let lines: [[Substring]] = text.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace) }
    let tokens: [String] = lines.joined().map(String.init)
    guard !tokens.isEmpty, lines.allSatisfy({ $0.count <= 1 }),
      tokens.joined().utf8.allSatisfy({ (0x21...0x7E).contains($0) })
    else { throw Problem("'\(path)' must have one token on each line, and nothing else") }
    return tokens
  }

  /// Waits until the server accepts every token, and returns the id of its cluster. A server can take a second to learn
  /// of a new token.
  private static func clusterID(of server: ServerURL, _ pool: HTTPPool, tokens: [String]) async throws -> String? {
    let client = FHIRClient(pool, tokens: tokens, timeout: .seconds(20))
    let poll: String = FHIRDriver.queue(0, of: .england)
    for caller in 0..<max(1, tokens.count) {
      do {
        try await Polling.retry(until: Clock.now() + .seconds(3), every: .milliseconds(200)) {
          _ = try await client.send(FHIRRequest(path: poll, caller: caller))
        }
      } catch {
        throw Problem("\(server), with \(tokens.isEmpty ? "no token" : "token \(caller + 1)"): \(error)")
      }
    }
    do {
      return try JSONValue(parsing: try await client.send(FHIRRequest(path: "/board/cluster")))["cluster"]?.string
    } catch {
      throw Problem("cannot read the cluster id from \(server)/board/cluster: \(error)")
    }
  }

  /// Returns the servers that do not answer now.
  func unreachable() async -> [ServerURL] {
    var silent: [ServerURL] = []
    for (server, pool) in probes {
      let answer: HTTPAnswer? = try? await pool.exchange(FHIRRequest(path: "/livez"), until: Clock.now() + .seconds(1))
        .get()
      let isLive: Bool = answer.map { $0.status < 500 } == true
      if !isLive { silent.append(server) }
    }
    return silent
  }

  func close() {
    for pool in probes.map(\.pool) + [client.pool] { pool.close() }
  }
}
