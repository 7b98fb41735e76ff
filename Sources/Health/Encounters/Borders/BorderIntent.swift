import QuartetBase
import QuartetJSON

/// The id and arguments of a request that spans two nations. The intent is stored in the resource that is being moved,
/// so that any client can complete the request or roll it back.
///
/// It does not record progress. Each step is idempotent under an id derived from the request's, so a client can simply
/// send all steps again.
struct BorderIntent: Hashable, Sendable {
  var request: Identifier
  /// The cluster time at which the request began.
  var since: Instant
  /// The resource that is being replaced. The id includes its home nation.
  var origin: ResourceID
  /// The destination nation, which stores the replacement.
  var nation: Nation
  /// The destination: a service's code for a task handover, a slot's id for a rebooking, or a Patient id for a merge.
  var target: String
  var reason: String

  /// The number of seconds that the original caller has to finish. After that, another client may complete the request
  /// or roll it back.
  static let patience: Int64 = 60
  static let url = Vocabulary.extensionBase + "intent"

  func isDue(at: Instant) -> Bool { at >= since.adding(seconds: Self.patience) }

  // MARK: FHIR encoding

  /// The intent encoded as the sub-extensions of a FHIR extension.
  var parts: [JSONValue] {
    var texts = [("request", request.hex), ("origin", Self.place(origin.text, origin.home))]
    texts.append(("target", Self.place(target, nation)))
    if !reason.isEmpty { texts.append(("reason", reason)) }
    return texts.map { ["url": .string($0.0), "valueString": .string($0.1)] } + [
      ["url": "since", "valueInstant": .instant(since)]
    ]
  }

  /// Decodes an intent from a FHIR extension. Returns nil if a required part is missing or malformed.
  init?(_ parts: JSONValue) {
    func text(_ name: String) -> String? { parts.extension(name)?["valueString"]?.string }
    guard let request = text("request").flatMap({ Identifier($0) }),
      let since = parts.extension("since")?["valueInstant"]?.instant,
      let (home, id) = text("origin").flatMap({ Self.place($0) }), let origin = ResourceID(id, at: home),
      let (nation, target) = text("target").flatMap({ Self.place($0) })
    else { return nil }
    self.init(
      request: request, since: since, origin: origin, nation: nation, target: target, reason: text("reason") ?? "")
  }

  init(request: Identifier, since: Instant, origin: ResourceID, nation: Nation, target: String, reason: String) {
    self.request = request
    self.since = since
    self.origin = origin
    self.nation = nation
    self.target = target
    self.reason = reason
  }

  private static func place(_ text: String, _ nation: Nation?) -> String {
    (nation.map { "\($0)/" } ?? "") + text
  }

  private static func place(_ text: String) -> (Nation, String)? {
    let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map { String($0) }
    guard parts.count == 2, let nation = Nation(parts[0]) else { return nil }
    return (nation, parts[1])
  }
}

extension BorderIntent {
  private static let prefix = "hand-over from "

  /// The name shown as the holder of a task's claim during a handover, in lists and to dispatchers who try to claim it.
  var holder: String { Self.prefix + (origin.home.map { "\($0)" } ?? "?") + " to \(nation)/\(target)" }

  /// Returns true if a claim holder's name looks like a handover's. This is only a hint, because any dispatcher can
  /// claim under such a name. The intent in the task is the proof.
  static func mayBeHolder(_ text: String) -> Bool { text.hasPrefix(prefix) }
}
