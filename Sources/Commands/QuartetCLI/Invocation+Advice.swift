import QuartetBase
import QuartetJSON

/// Tells the user what to do after a failure or an interruption.
extension Invocation {
  /// Runs `body`. If it throws, appends `advice` to the error's message.
  func advising<Value>(_ advice: String, onFailureOf body: () throws -> Value) throws -> Value {
    do {
      return try body()
    } catch {
      throw CommandFailure(error).adding(advice)
    }
  }

  /// The options that chose the cluster and the certificate, each after a space. A suggested command must repeat them,
  /// or it could act on another cluster.
  var connectionOptions: String {
    let names: [String] = ([CommandTree.clusterOption] + OptionSpec.tls).map(\.name)
    return names.compactMap { name in text(name).map { " \(name) \(DevTour.quoted($0))" } }.joined()
  }

  /// The command that undoes the write of one revision.
  func revertCommand(for revision: Revision, in keyspace: String) -> String {
    "quartet kv revert --keyspace \(keyspace) --after \(revision.rawValue - 1) --through \(revision)\(connectionOptions)"
  }

  static func retryAdvice(for request: Identifier) -> String {
    "Repeat the command with --request-id \(request) to retry safely"
  }

  /// Sets a message to print on Ctrl-C, with the request id to retry with. Call this before sending a write: an
  /// interrupted write may have been applied, and repeating it under a new id could apply it twice.
  /// - Parameter keptFor: how long the cluster keeps the request id, or nil if it does so for ever.
  func printIfInterrupted(request: Identifier, keptFor: Interval? = nil) {
    guard takesRequestID else { return }
    let limit: String = keptFor.map { " within \(Quantities.text($0))" } ?? ""
    let message: String = "interrupted, and the change may have been applied. \(Self.retryAdvice(for: request))\(limit)"
    setInterruptNotice(message, request: request)
  }

  /// Sets the message for Ctrl-C in commands that have no request id. Those that run until Ctrl-C get none.
  func adviseIfInterrupted() {
    let isEndless: Bool =
      has("--watch") || has("--follow")
      || [["kv", "watch"], ["node"], ["serve"], ["dev"], ["simulate"]].contains(command.path)
    guard !isEndless, !takesRequestID else { return }
    let message: String =
      switch command.path {
      case ["cluster", "drill"]:
        "interrupted. If the drill had begun, its nodes stay partitioned for up to 30 s and then rejoin by themselves"
      case ["kv", "revert"]: "interrupted. To finish, repeat the command with the revisions of its plan"
      default: "interrupted, so the command's output or changes may be incomplete. Run it again to finish"
      }
    setInterruptNotice(message)
  }

  private var takesRequestID: Bool { command.spec.options.contains { $0.name == "--request-id" } }

  private func setInterruptNotice(_ message: String, request: Identifier? = nil) {
    console.setInterruptNotice(Array(interruptNotice(message, request: request).utf8))
  }

  /// Formats a message about an interruption like any other error, as text or as one line of JSON.
  func interruptNotice(_ message: String, request: Identifier? = nil) -> String {
    let failure = CommandFailure(.interrupted, "interrupted", message, outcome: .unknown)
    guard isJSON else { return "\n\(failure.text)" }
    var json: JSONValue = failure.json
    if let request { json.setMember("request", to: .string("\(request)")) }
    return String(decoding: json.serialized(.compact), as: UTF8.self) + "\n"
  }
}
