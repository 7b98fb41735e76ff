import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

/// Gives a call the new address of its visit's Location, if that is stored in another nation than the call.
struct FollowVisitLocation: EncounterOperation, StagedOperation {
  static let name: String = "followVisitLocation"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var encounter: ResourceID
  var location: ResourceID

  var home: Nation? { encounter.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let call: Loaded<R4.Encounter> = try view.require(R4.Encounter.self, encounter)
    view.note(encounter: encounter, patient: call.resource.patient)
    guard call.resource.status?.isTerminal == false,
      call.resource.visitLocation?.referenced(R4.Location.type) == location,
      let change = try view.lastChange(of: location)
    else { return Written([]) }
    try view.moveVisit(encounter, from: change.former, to: change.place, lastSentAt: change.formerAt)
    return Written([view.current(VersionedID(type: R4.Encounter.type, id: encounter, version: call.version))])
  }

  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Written>) async {
    await reader.updateTasks(of: &performed, priority: nil, request)
  }
}

extension R4.Encounter {
  /// The reference to where the visit takes place now, by FHIR's own field.
  package var visitLocation: JSONValue? {
    json.elements("location").last { $0["status"] == nil || $0["status"] == "active" }?["location"]
  }

  /// The visit's location if the encounter itself holds it, as a contained resource or as text.
  package var inlineVisitPlace: R4.Location? {
    let reference: String? = visitLocation?["reference"]?.string
    let contained: JSONValue? = json.elements("contained").first { "#\($0["id"]?.string ?? "")" == reference }
    return contained.flatMap { R4.Location(json: $0) } ?? visitLocation?["display"]?.string.map { R4.Location($0) }
  }
}

extension DecisionView {
  /// Holds the address that the call had before a visit's location replaced it. The address's text shows it.
  private static let earlierAddressURL: String = Vocabulary.extensionBase + "earlier-address"

  /// - Parameter asStored: whether to ignore a new version of the Location in this transaction.
  mutating func visitPlace(of call: R4.Encounter, asStored: Bool = false) throws(DecisionStop) -> R4.Location? {
    guard let id = call.visitLocation?.referenced(R4.Location.type) else { return call.inlineVisitPlace }
    if !asStored, let sent = staged.first(where: { $0.type == R4.Location.type && $0.id == id }) {
      return R4.Location(json: sent.body)
    }
    guard case .row(let bytes?) = try elsewhere(id.home ?? home, Keys.body(R4.Location.type, id), mustAnswer: true)
    else { return call.inlineVisitPlace }
    return (try? JSONValue(parsing: bytes)).flatMap { R4.Location(json: $0) }
  }

  /// Returns the call's own copy of its visit's new location.
  ///
  /// If the call was not at the visit's former location, that field may mean something else, such as the call centre.
  /// The copy then shows the known address too.
  private mutating func following(
    _ place: R4.Location, from former: R4.Location?, besides known: R4.Location, of call: Loaded<R4.Encounter>
  ) -> R4.Location {
    var copy: R4.Location = place
    for member in ["id", "meta", "managingOrganization", "endpoint"] { copy.json.setMember(member, to: nil) }
    let wasThere: Bool = known.isEmpty || known.isRepeated(by: place) || former.map { $0.isRepeated(by: known) } == true
    guard let earlier = wasThere ? known.json.extension(Self.earlierAddressURL)?["valueString"] : .text(known.text)
    else { return copy }
    copy.json.setExtension(Self.earlierAddressURL, "valueString", earlier)
    let text: String =
      "the visit has a new location, but its tasks were not at the old one, so they show both addresses: "
      + "amend the call with the right one"
    warnOnce(EncounterWarning(.addressChanged, text, about: [call.reference]))
    return copy
  }

  /// Moves a call that has an address of its own. Any other call is shown at its visit's location anyway.
  /// - Parameters:
  ///   - lastSentAt: the time of the sender's previous version, if it is known.
  ///   - requests: the call's ServiceRequests, if it may have no open task.
  mutating func moveVisit(
    _ id: ResourceID, from former: R4.Location?, to place: R4.Location, lastSentAt: Instant?, requests: [JSONValue] = []
  ) throws(DecisionStop) {
    let call: Loaded<R4.Encounter> = try require(R4.Encounter.self, id)
    guard !place.isEmpty, place.text != former?.text, let knownID = try self.place(of: call, requests: requests),
      let known = try loadUnlessDamaged(R4.Location.self, knownID)?.resource, known.text != place.text
    else { return }
    if try operation(thatStored: knownID) == AmendEncounter.name,
      try (stored(R4.Location.type, knownID)?.head.at).orLatest >= lastSentAt.orEarliest
    {
      let text: String =
        "the tasks keep their address, because it was amended after your previous version. "
        + "If the patient is at the address you gave, amend the call"
      return warnOnce(EncounterWarning(.addressKept, text, about: [call.reference]))
    }
    let copy: R4.Location = following(place, from: former, besides: known, of: call)
    var changed: R4.Encounter = call.resource
    let made: VersionedID = try createInMinute(copy, role: "location \(id)")
    changed.move(to: made.id, isSamePlace: false)
    try update(call, changed)
    try spread(CallChange(place: (made.id, copy), isAmendment: true, scene: changed.scene), in: id)
  }

  /// Returns a copy of the visit's location if a new task must go there, rather than to the call's address `knownID`.
  /// That is so if the call has none, or if the sender has corrected the location while the call had no open task.
  mutating func visitPlace(forNewTaskOf call: Loaded<R4.Encounter>, besides knownID: ResourceID?) throws(DecisionStop)
    -> R4.Location?
  {
    guard call.resource.visitLocation != nil else { return nil }
    guard let knownID, let known = try loadUnlessDamaged(R4.Location.self, knownID)?.resource, !known.isEmpty else {
      guard let place = try visitPlace(of: call.resource), !place.isEmpty else { return nil }
      if call.resource.json["class"]?["code"]?.string == R4.Encounter.Class.virtual.rawValue {
        let text: String = "the request has the location of a telephone call's visit: confirm that the patient is there"
        warnings.append(EncounterWarning(.incomplete, text, about: [call.reference]))
      }
      return following(place, from: place, besides: place, of: call)
    }
    guard let id = call.resource.visitLocation?.referenced(R4.Location.type), let change = try lastChange(of: id),
      !change.place.isEmpty, change.former.text != change.place.text, !change.place.isRepeated(by: known),
      try change.at > (stored(R4.Location.type, knownID)?.head.at).orLatest
    else { return nil }
    return following(change.place, from: change.former, besides: known, of: call)
  }

  /// Returns the last two versions of a Location in any nation, or nil if it has only one or cannot be read.
  fileprivate mutating func lastChange(of id: ResourceID) throws(DecisionStop)
    -> (place: R4.Location, at: Instant, former: R4.Location, formerAt: Instant)?
  {
    let (type, nation): (String, Nation) = (R4.Location.type, id.home ?? home)
    func version(_ keys: Key...) throws(DecisionStop) -> (head: ResourceHead, place: R4.Location)? {
      try needEvidence(keys.map { RowAddress(nation, $0) }, mustAnswer: false)
      guard case .row(let head?) = try elsewhere(nation, keys[0], mustAnswer: false), let head = ResourceHead(head),
        case .row(let body?) = try elsewhere(nation, keys[1], mustAnswer: false)
      else { return nil }
      return (try? JSONValue(parsing: body)).flatMap { R4.Location(json: $0) }.map { (head, $0) }
    }
    guard let new = try version(Keys.head(type, id), Keys.body(type, id)), new.head.version > 1,
      let old = try version(Keys.oldHead(type, id, new.head.version - 1), Keys.oldBody(type, id, new.head.version - 1))
    else { return nil }
    return (new.place, new.head.at, old.place, old.head.at)
  }
}

extension StoreContext {
  /// Returns the Locations whose current version the request wrote, with another address than the one before.
  func addresses(changedBy request: Identifier, among places: [VersionedID], in home: Nation)
    async throws(EncounterError) -> Set<ResourceID>
  {
    let keys: [Key] = places.flatMap {
      [Keys.head($0.type, $0.id), Keys.body($0.type, $0.id), Keys.oldBody($0.type, $0.id, $0.version - 1)]
    }
    let rows: [KeyValue?] = try await RecordReader(self).rows(keys, of: home)
    return Set(
      places.indices.filter { place in
        ResourceHead(rows[3 * place]?.value?.bytes ?? [])?.request == request
          && rows[3 * place + 1]?.json?.placeText != rows[3 * place + 2]?.json?.placeText
      }.map { places[$0].id })
  }

  /// Returns the calls with open tasks whose visits are at these Locations. No index leads from a Location to its visits,
  /// so this reads all such calls of the nation.
  func workedCalls(at places: Set<ResourceID>, in home: Nation) async throws(EncounterError)
    -> [ResourceID: [ResourceID]]
  {
    guard !places.isEmpty else { return [:] }
    var ids: [ResourceID] = []
    try await scan(Keys.allOpenWork, of: home) { row in
      if let id = row.key.lastPart.flatMap({ ResourceID($0, at: home) }), id.isAtHome(in: home) { ids.append(id) }
    }
    var found: [ResourceID: [ResourceID]] = [:]
    for (id, json) in try await bodies(R4.Encounter.type, ids, near: home).sorted(by: { $0.key < $1.key }) {
      guard let call = R4.Encounter(json: json), call.status?.isTerminal == false,
        let place = call.visitLocation?.referenced(R4.Location.type), places.contains(place)
      else { continue }
      found[place, default: []].append(id)
    }
    return found
  }
}
