import QuartetBase
import QuartetJSON

// A request from a paper form is entered some time after the form was written. These checks stop it from overwriting
// changes made in between.
extension DecisionView {
  /// The maximum number of earlier versions to examine. A form that is older than all of them is treated as outdated.
  private static var comparedVersionsMax: UInt64 { 24 }

  /// Whether the request comes from a paper form that was written before a resource's current version.
  mutating func isPaper(olderThan type: String, _ id: ResourceID) throws(DecisionStop) -> Bool {
    guard let head = try request.isFromPaper ? stored(type, id)?.head : nil else { return false }
    return isAfterForm(head)
  }

  /// Refuses a request from a paper form if the value that `fact` extracts has changed since the form was written.
  /// Changes to the rest of the resource are ignored.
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
      .conflict,
      "the \(name) has changed since the paper form was written. "
        + "If the form is correct, repeat the request without the form's time",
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
      "the \(fact) was not updated, because the call has changed since the paper form was written. "
        + "If the form is correct, amend the call without the form's time",
      about: [call])
  }
}
