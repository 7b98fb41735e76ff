import QuartetBase
import QuartetJSON

extension Invocation {
  static func retryAdvice(for request: Identifier) -> String {
    "To retry safely, repeat the command with --request-id \(request)"
  }

  /// Sets a message to print on Ctrl-C, with the request id to retry with. Call this before sending a write: an
  /// interrupted write may have been applied, and repeating it under a new id could apply it twice.
  func printIfInterrupted(request: Identifier) {
    guard command.spec.options.contains(where: { $0.name == "--request-id" }) else { return }
    let message: String = "interrupted, and the change may have been applied. \(Self.retryAdvice(for: request))"
    let failure = CommandFailure(.interrupted, "interrupted", message, outcome: .unknown)
    var json: JSONValue = failure.json
    json.setMember("request", to: .string("\(request)"))
    console.setInterruptNotice(isJSON ? json.serialized(.compact) + [0x0A] : Array("\n\(failure.text)".utf8))
  }
}
