import QuartetBase
import QuartetJSON

/// What a request over a border is to do: its arguments and its id. It stands in the resource that the request begins with,
/// so that any client can complete the request, or take it back.
///
/// Which step is next it does not say. Each step has an id that follows from the request's and a record of its own, so that
/// all of them may be sent again.
struct BorderIntent: Hashable, Sendable {
  var request: Identifier
  /// When it began, by the cluster's time.
  var since: Instant
  /// What is to end, with its home.
  var origin: ResourceID
  /// Where what takes its place is at home.
  var nation: Nation
  /// The code of a service, or the id of a slot or a record.
  var target: String
  var reason: String

  /// Seconds that a request has to itself. After them another client may complete it or take it back.
  static let patience: Int64 = 60
  static let url = Vocabulary.extensionBase + "intent"

  func isDue(at: Instant) -> Bool { at >= since.adding(seconds: Self.patience) }

  // MARK: In a resource

  /// Extensions within an extension.
  var parts: [JSONValue] {
    var texts = [("request", request.hex), ("origin", Self.place(origin.text, origin.home))]
    texts.append(("target", Self.place(target, nation)))
    if !reason.isEmpty { texts.append(("reason", reason)) }
    return texts.map { ["url": .string($0.0), "valueString": .string($0.1)] } + [
      ["url": "since", "valueInstant": .instant(since)]
    ]
  }

  /// Nil when the extension holds none.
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

  /// Who holds a task while it is handed over, for lists and for desks that would claim it.
  var holder: String { Self.prefix + (origin.home.map { "\($0)" } ?? "?") + " to \(nation)/\(target)" }

  /// Any desk can claim under such a name. Only the intent in the task proves a hand-over.
  static func mayBeHolder(_ text: String) -> Bool { text.hasPrefix(prefix) }
}
