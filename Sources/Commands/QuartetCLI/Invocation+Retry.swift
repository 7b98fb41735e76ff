import QuartetBase
import QuartetJSON

extension Invocation {
  static func retryAdvice(for request: Identifier) -> String {
    "To retry safely, repeat the command with --request-id \(request)"
  }

  /// Call this before sending a write. After Ctrl-C the user cannot know whether it was applied, and repeating the
  /// command under a new request id could apply it twice.
  func printIfInterrupted(request: Identifier) {
    guard command.spec.options.contains(where: { $0.name == "--request-id" }) else { return }
    let message: String = "interrupted, and the change may have been applied. \(Self.retryAdvice(for: request))"
    let failure = CommandFailure(.interrupted, "interrupted", message, outcome: .unknown)
    var json: JSONValue = failure.json
    json.setMember("request", to: .string("\(request)"))
    console.setInterruptNotice(isJSON ? json.serialized(.compact) + [0x0A] : Array("\n\(failure.text)".utf8))
  }
}
