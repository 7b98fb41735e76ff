import QuartetBase
import QuartetJSON

// A paper form is entered late, so it must replace nothing that was decided after its time.
extension DecisionView {
  /// So many versions are compared. A form that is older than all of them counts as outdated.
  private static var comparedVersionsMax: UInt64 { 24 }

  /// Whether the request comes from a paper form that was written before a resource's current version.
  mutating func isPaper(olderThan type: String, _ id: ResourceID) throws(DecisionStop) -> Bool {
    guard let head = try request.isFromPaper ? stored(type, id)?.head : nil else { return false }
    return isAfterForm(head)
  }

  /// Refuses a paper form if a fact of the resource has changed since the form's time. Other changes do not count.
  mutating func requireNothingNewer<Resource, Fact: Equatable>(
    in loaded: Loaded<Resource>, _ name: String, _ fact: (Resource) -> Fact
  ) throws(DecisionStop) {
    guard try isPaper(olderThan: Resource.type, loaded.id) else { return }
    let versions = (1..<loaded.version).reversed().prefix(Int(Self.comparedVersionsMax))
    let keys = versions.map {
      [Keys.oldHead(Resource.type, loaded.id, $0), Keys.oldBody(Resource.type, loaded.id, $0)]
    }
    try need(keys.flatMap(\.self))
    let refusal = EncounterError(
      .conflict, "the \(name) has changed since the form's time: if the form is right, repeat this without that time",
      about: [loaded.reference])
    for pair in keys {
      guard let head = try row(pair[0]).flatMap({ ResourceHead($0) }),
        let json = try row(pair[1]).flatMap({ try? JSONValue(parsing: $0) }),
        let earlier = Resource(json: json), fact(earlier) == fact(loaded.resource)
      else { throw .refused(refusal) }
      if !isAfterForm(head) { return }
    }
    if loaded.version - 1 > Self.comparedVersionsMax { throw .refused(refusal) }
  }

  private func isAfterForm(_ head: ResourceHead) -> Bool { head.at.seconds(since: at) > Self.clockSlackSeconds }
}

extension EncounterWarning {
  static func newerThanPaper(_ fact: String, of call: String) -> EncounterWarning {
    EncounterWarning(
      .olderVersion,
      "the call has changed since the form's time, and keeps its \(fact): if the form is right, amend it without that time",
      about: [call])
  }
}
