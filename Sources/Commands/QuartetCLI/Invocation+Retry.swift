import QuartetBase
import QuartetJSON

extension Invocation {
  /// The options that chose the cluster and the certificate, each after a space. A suggested command must repeat them,
  /// or it could act on another cluster.
  var connectionOptions: String {
    let names: [String] = ([CommandTree.clusterOption] + OptionSpec.tls).map(\.name)
    return names.compactMap { name in text(name).map { " \(name) \(DevTour.quoted($0))" } }.joined()
  }

  static func retryAdvice(for request: Identifier) -> String {
    "To retry safely, repeat the command with --request-id \(request)"
  }

  /// Sets a message to print on Ctrl-C, with the request id to retry with. Call this before sending a write: an
  /// interrupted write may have been applied, and repeating it under a new id could apply it twice.
  /// - Parameter keptFor: how long the cluster keeps the request id, or nil if it does so for ever.
  func printIfInterrupted(request: Identifier, keptFor: Interval? = nil) {
    guard command.spec.options.contains(where: { $0.name == "--request-id" }) else { return }
    let limit: String = keptFor.map { " within \(Quantities.text($0))" } ?? ""
    let message: String = "interrupted, and the change may have been applied. \(Self.retryAdvice(for: request))\(limit)"
    let failure = CommandFailure(.interrupted, "interrupted", message, outcome: .unknown)
    var json: JSONValue = failure.json
    json.setMember("request", to: .string("\(request)"))
    console.setInterruptNotice(isJSON ? json.serialized(.compact) + [0x0A] : Array("\n\(failure.text)".utf8))
  }
}
