import QuartetBase
import QuartetJSON

// A sender that has not seen an amendment repeats the outdated address, which must not send the ambulance there.
extension DecisionView {
  /// How many of a call's latest and oldest addresses are compared. Each adds conditions to the transaction.
  private static let addressesAtEachEnd: Int = 4
  private static let versionsMax: UInt64 = 48

  /// Decides between the address in an ambulance request and the `known` one of a call that was amended.
  ///
  /// An address that the call had only before its latest amendment is ignored. Any other is taken as the patient's new
  /// one, and the amended one is shown with it.
  /// - Returns: the Location to store, and whether it is the known place.
  mutating func weigh(
    _ stated: R4.Location, against known: (id: ResourceID, location: R4.Location), ofAmended call: Loaded<R4.Encounter>,
    tasks: [R4.Task]
  ) throws(DecisionStop) -> (location: R4.Location, isKnown: Bool) {
    let isAmended: Bool = try isFromAmendment(known.id)
    var amended: R4.Location?
    for id in try addresses(of: call, tasks: tasks) {
      guard let bytes = try row(Keys.body(R4.Location.type, id)), let json = try? JSONValue(parsing: bytes),
        let old = R4.Location(json: json)
      else { continue }
      guard old.isRepeated(by: stated) else {
        if amended == nil, try isFromAmendment(id) { amended = old }
        continue
      }
      if amended != nil { return keep(known.location, of: call) }
      guard id == known.id else {
        // A sender that repeats the amended address may not have seen what followed, so it confirms neither.
        return try displace(old, by: isFromAmendment(id) ? known.location : stated, of: call)
      }
      // The request repeats the present address. It may add to an amended one, but not change its postcode.
      var completed: R4.Location = known.location
      completed.json =
        isAmended ? stated.json.overlaid(with: completed.json) : completed.json.overlaid(with: stated.json)
      let postcodes: [String?] = [stated, completed].map { $0.json["address"]?["postalCode"]?.string.map(codeText) }
      return postcodes[0] == nil || postcodes[0] == postcodes[1] ? (completed, true) : keep(known.location, of: call)
    }
    return displace(amended ?? known.location, by: stated, of: call)
  }

  private mutating func keep(_ known: R4.Location, of call: Loaded<R4.Encounter>) -> (R4.Location, Bool) {
    let text: String =
      "the address in this request was ignored, because it has been corrected on the call, or has another postcode there. "
      + "If the patient is at the address you gave, amend the call"
    warnings.append(EncounterWarning(.addressKept, text, about: [call.reference]))
    return (known, true)
  }

  private mutating func displace(_ amended: R4.Location, by stated: R4.Location, of call: Loaded<R4.Encounter>)
    -> (R4.Location, Bool)
  {
    let text: String =
      "a request gave another address than the one that had been amended on the call, so the task shows both: "
      + "amend the call with the right one"
    warnings.append(EncounterWarning(.addressChanged, text, about: [call.reference]))
    var shown: R4.Location = stated
    let earlier: JSONValue? = amended.json.extension(R4.Location.amendedURL)?["valueString"] ?? .text(amended.text)
    shown.json.setExtension(R4.Location.amendedURL, "valueString", earlier)
    return (shown, false)
  }

  /// Returns a call's addresses, the latest first. From its first amendment on, the encounter's versions have them all.
  private mutating func addresses(of call: Loaded<R4.Encounter>, tasks: [R4.Task]) throws(DecisionStop) -> [ResourceID]
  {
    let versions: [Key] = (1..<call.version).suffix(Int(Self.versionsMax)).reversed().map {
      Keys.oldBody(R4.Encounter.type, call.id, $0)
    }
    let oldest: [R4.Task] = tasks.sorted { $0.clockStart.orLatest < $1.clockStart.orLatest }
    let requests: [Key] = oldest.compactMap(\.focus).prefix(Self.addressesAtEachEnd).reversed().map {
      Keys.body(R4.ServiceRequest.type, $0)
    }
    try need(versions + requests)
    var places: [ResourceID] = [call.resource.place].compactMap(\.self)
    for key in versions + requests {
      guard let json = try row(key).flatMap({ try? JSONValue(parsing: $0) }) else { continue }
      let found: [ResourceID] =
        R4.ServiceRequest(json: json)?.places ?? [R4.Encounter(json: json)?.place].compactMap(\.self)
      for place in found where !places.contains(place) { places.append(place) }
    }
    let count: Int = Self.addressesAtEachEnd
    places = Array(places.prefix(count) + places.dropFirst(count).suffix(count))
    try need(places.flatMap { [Keys.head(R4.Location.type, $0), Keys.body(R4.Location.type, $0)] })
    return places
  }

  /// A sender's PUT corrects the address as an amendment does.
  private mutating func isFromAmendment(_ place: ResourceID) throws(DecisionStop) -> Bool {
    [AmendEncounter.name, StoreResources.name, FollowVisitLocation.name].contains(try operation(thatStored: place))
  }

  /// Returns nil for a Location that was imported or sent as such.
  mutating func operation(thatStored place: ResourceID) throws(DecisionStop) -> String? {
    guard let head = try row(Keys.head(R4.Location.type, place)).flatMap({ ResourceHead($0) }), !head.isImported,
      let record = try row(Keys.request(head.request))
    else { return nil }
    return (try? JSONValue(parsing: record))?["operation"]?.string
  }
}

extension R4.Location {
  /// The address that a request has displaced. ``text`` shows it under the last part of this URL.
  fileprivate static let amendedURL: String = Vocabulary.extensionBase + "amended-address"

  /// Whether `stated` names the same street or place, whatever its letter case, spacing and postcode, and wherever it
  /// has the text.
  func isRepeated(by stated: R4.Location) -> Bool {
    let own: Set<String> = streets
    return !own.isEmpty && !stated.streets.isEmpty && stated.streets.isSubset(of: own)
      || own.isEmpty && namesStreetOrPlace && json["partOf"] == stated.json["partOf"]
  }

  private var streets: Set<String> {
    let lines: String = (json["address"]?.elements("line") ?? []).compactMap(\.string).joined(separator: " ")
    let texts: [String] =
      [json["name"], json["description"], json["address"]?["text"]].compactMap { $0?.string } + [lines]
    let postcode = /\b[a-z]{1,2}\d[a-z\d]?\s*\d[a-z]{2}\b/.wordBoundaryKind(.simple)
    let plain: [String] = texts.map { text in
      text.shortened(to: TextLimit.place).lowercased().replacing(postcode, with: "").filter {
        !$0.isWhitespace && $0 != "," && $0 != "."
      }
    }
    return Set(plain).subtracting([""])
  }
}
