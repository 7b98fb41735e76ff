package import QuartetBase
import Glibc
import QuartetNetwork
import QuartetClient
import QuartetOperating
import QuartetSystem
import QuartetTopology
import QuartetWire

/// One run of one command: its words, and what it may use.
public struct Invocation: Sendable {
  public var command: ParsedCommand
  public var console: Console
  public var engine: Engine
  /// The cluster's nodes as one of them listed them. Nil unless the cluster was given as HOST:PORT.
  var fetchedCluster: Result<ClusterDiscovery.Found, CommandFailure>?

  public init(command: ParsedCommand, console: Console, engine: Engine) {
    self.command = command
    self.console = console
    self.engine = engine
    self.console.isJSON = isJSON
  }

  // MARK: Words

  public var isJSON: Bool { has("--json") }
  public func has(_ flag: String) -> Bool { command.options[flag] != nil }
  public func text(_ option: String) -> String? { command.options[option] }

  /// The word at this place, or nil.
  public func argument(_ position: Int) -> String? {
    command.arguments.indices.contains(position) ? command.arguments[position] : nil
  }

  /// The word at a place that the command cannot do without; the parser has seen that it is there.
  public func required(_ position: Int) -> String {
    precondition(position < command.arguments.count, "argument \(position) of '\(command.path)' is not required")
    return command.arguments[position]
  }

  package func integer<Integer: FixedWidthInteger>(
    _ option: String, in range: ClosedRange<Integer>
  ) throws(CommandFailure) -> Integer? {
    guard let text = text(option) else { return nil }
    guard let value = Integer((try? ValueKind.wholeNumber.reading(text)) ?? text), range.contains(value) else {
      throw .usage("\(option) takes a whole number from \(range.lowerBound) to \(range.upperBound)")
    }
    return value
  }

  package func interval(_ option: String) throws(CommandFailure) -> Interval? {
    guard let text = text(option) else { return nil }
    guard let value = Quantities.interval(text) else {
      throw .usage("\(option) takes a duration such as 250ms, 1.5s, 10s, 5m, 4h")
    }
    return value
  }

  package func choice(_ option: String, of words: [String], default standard: String) throws(CommandFailure) -> String {
    guard let text = text(option) else { return standard }
    guard let text = ValueKind.word(text, of: words) else { throw .usage("\(option) takes \(words.joined(separator: " or "))") }
    return text
  }

  // MARK: The cluster

  func discovery() throws(CommandFailure) -> ClusterDiscovery {
    do {
      return ClusterDiscovery(
        option: text("--cluster"), variable: getenv("QUARTET_CLUSTER").map { String(cString: $0) },
        workingDirectory: try LocalFiles.workingDirectory())
    } catch {
      throw CommandFailure(error)
    }
  }

  func findCluster() throws(CommandFailure) -> ClusterDiscovery.Found {
    if let fetchedCluster { return try fetchedCluster.get() }
    return try discovery().find()
  }

  /// How long one call may take.
  func timeout() throws(CommandFailure) -> Interval { try interval("--timeout") ?? .seconds(10) }

  /// Runs `body` with the keyspace that the command line names. A name that is not one of those that every cluster has
  /// is looked up first, as no node could otherwise tell it from one whose leader is gone.
  func withKeyspace<Result>(_ body: (Keyspace) async throws -> Result) async throws -> Result {
    let name = keyspaceName
    return try await withClient { client, _ in
      if !ClusterDescription.standardKeyspaces.contains(name) {
        let known = try await client.cluster().keyspaces.map(\.name)
        guard known.contains(name) else {
          throw CommandFailure(
            .notApplied, "unknownKeyspace",
            "there is no keyspace '\(name)'; there are \(known.joined(separator: ", "))")
        }
      }
      return try await body(client.keyspace(name))
    }
  }

  /// Runs `body` with a client of the cluster and closes it. A failure for want of an answer becomes
  /// ``ExitCode/unreachable`` when no node of the cluster can be connected to at all.
  /// - Parameter accepting: a supplier that the client accepts although the cluster file refuses its name.
  func withClient<Result>(
    accepting supplier: String? = nil, _ body: (QuartetClient, ClusterFile) async throws -> Result
  ) async throws -> Result {
    var found = try findCluster()
    if let supplier {
      found.cluster.refused.names = found.cluster.refused.labels.subtracting([Principal.label(ofSupplier: supplier)])
    }
    let client = try client(of: found, timeout: try timeout())
    defer { client.closeBeforeExit() }
    do {
      return try await body(client, found.cluster)
    } catch {
      let failure = CommandFailure(error)
      guard failure.exit == .unavailable else { throw failure }
      let (isAnswered, problems) = TCPProbe.dial(
        found.addresses, within: .seconds(1), loopbackOnly: (try? tlsFiles(for: found)) == nil)
      if isAnswered { throw failure.pointingToStatus }
      throw CommandFailure(
        .unreachable, "unreachable",
        "none of the \(found.cluster.nodes.count) nodes of '\(found.path)' can be connected to: "
          + (problems.first?.description ?? "is the cluster running?")
      )
    }
  }
}
