package import QuartetBase
package import QuartetJSON

// Determines the current address of a call's patient. There are two sources: each ambulance request (ServiceRequest)
// lists its Locations, and an amended Encounter refers to the latest one.

extension R4.Encounter {
  /// Returns the patient's current Location.
  ///
  /// The encounter's own Location is used unless it is missing or outdated, in which case the latest ServiceRequest's
  /// is used. It is outdated if a ServiceRequest lists it as a former address, which happens because earlier releases
  /// change a ServiceRequest's address without updating the encounter.
  /// - Parameter parts: the call's resources, including all its ServiceRequests.
  package func latestPlace(among parts: [JSONValue]) -> ResourceID? {
    let requests = parts.compactMap { R4.ServiceRequest(json: $0) }.filter { !$0.places.isEmpty }
      .sorted { ($0.json["authoredOn"]?.instant).orEarliest < ($1.json["authoredOn"]?.instant).orEarliest }
    guard let place, !requests.contains(where: { $0.places.dropFirst().contains(place) }) else {
      return (requests.last { $0.status == "active" } ?? requests.last)?.places[0]
    }
    return place
  }
}

extension CheckReader {
  /// Reads all ServiceRequests of a call. They must be fetched in advance, because an operation's `decide` cannot find
  /// the requests of tasks that have ended.
  func requests(of encounter: ResourceID) async -> [JSONValue] {
    guard let home = encounter.home else { return [] }
    let found = await read(.address) { try await $0.resources(R4.ServiceRequest.self, of: encounter, in: home) }
    return found.value?.map(\.resource.json) ?? []
  }
}

extension StoreContext {
  /// Returns each call's address as one line, which is empty if it has none. It leaves out a call if the read fails.
  package func addresses(of calls: [ResourceID: R4.Encounter], in home: Nation) async -> [ResourceID:
    String]
  {
    // The first step leaves time for the second, so that a long list gains some addresses with each attempt.
    let store = within(timeout * 2 / 3)
    let places: [ResourceID: [ResourceID]] = await Set(calls.keys).results { id in
      guard let requests = await unlessFailed({ try await store.resources(R4.ServiceRequest.self, of: id, in: home) })
      else {
        return nil
      }
      let own: ResourceID? = calls[id]?.latestPlace(among: requests.map(\.resource.json))
      return [own ?? calls[id]?.visitLocation?.referenced(R4.Location.type)].compactMap(\.self)
    }
    let found = await unlessFailed {
      try await bodies(R4.Location.type, places.values.flatMap(\.self), near: home)
    }
    var addresses: [ResourceID: String] = [:]
    for (call, ids) in places {
      let inline: String? = calls[call]?.inlineVisitPlace?.text
      addresses[call] = ids.isEmpty ? inline ?? "" : found?[ids[0]].map { $0.placeText ?? "" } ?? inline
    }
    return addresses
  }
}

extension DecisionView {
  /// Returns the current Location of the call's patient.
  /// - Parameter requests: the call's ServiceRequests, if they were fetched in advance.
  mutating func place(of call: Loaded<R4.Encounter>, requests: [JSONValue] = []) throws(DecisionStop) -> ResourceID? {
    let entries = try row(Keys.openWork(call.id)).flatMap { SharedRow($0) }?.entries ?? []
    let latest = call.resource.latestPlace(among: requests)
    let handedOver = latest == nil ? entries.filter { HandedOver($0.value) != nil } : []
    for entry in (handedOver + entries.filter { $0.value.string == R4.Task.Kind.dispatch.rawValue }).reversed() {
      guard let id = ResourceID(entry.id, at: home),
        let focus = try loadUnlessDamaged(R4.Task.self, id)?.resource.focus,
        let place = try loadUnlessDamaged(R4.ServiceRequest.self, focus)?.resource.places.first
      else { continue }
      return place
    }
    return latest
  }

  /// Merges a submitted address with the call's current one, so that a less detailed or older address erases nothing.
  /// - Parameters:
  ///   - isCorrection: if true, a full address replaces the known one, including fields that it omits.
  ///   - tasks: the call's tasks, whose requests have its earlier addresses.
  /// - Returns: the Location to store, and whether it is the same as the known one.
  mutating func reconcile(
    _ stated: R4.Location, with call: Loaded<R4.Encounter>, isCorrection: Bool, tasks: [R4.Task] = []
  )
    throws(DecisionStop) -> (location: R4.Location, isKnown: Bool)
  {
    guard !stated.isEmpty, let id = try place(of: call),
      var known = try loadUnlessDamaged(R4.Location.self, id)?.resource
    else { return (stated, false) }
    known.json.setMember("id", to: nil)
    var completed = known
    completed.json = known.json.overlaid(with: stated.json)
    let meant = isCorrection && stated.namesStreetOrPlace ? stated : completed
    if known.isSamePlace(as: meant) { return (meant, true) }
    if try isPaper(olderThan: R4.Location.type, id) {
      warnings.append(.newerThanPaper("address", of: call.reference))
      return (known, true)
    }
    guard known.namesStreetOrPlace, !stated.namesStreetOrPlace else {
      guard !isCorrection, call.resource.place != nil else { return (stated, false) }
      return try weigh(stated, against: (id, known), ofAmended: call, tasks: tasks)
    }
    let text =
      "the location you gave has no street or place name, so it was combined with the call's existing address. "
      + "If the patient is somewhere else, give the whole address"
    warnings.append(EncounterWarning(.incomplete, text, about: [call.reference]))
    return (completed, false)
  }
}

extension R4.Location {
  var isEmpty: Bool { text == nil && json["partOf"] == nil }

  /// True if the location has a name, description, street or parent location, and not just a postcode, town or
  /// coordinates.
  var namesStreetOrPlace: Bool {
    let texts = [json["name"], json["description"], json["address"]?["text"], json["address"]?["line"]?[0]]
    return texts.contains { $0?.string?.unlessBlank != nil } || json["partOf"] != nil
  }

  func isSamePlace(as other: R4.Location) -> Bool {
    let both = [json, other.json].map { StoredContent($0).json }.map { json in
      JSONValue.object((json.members ?? []).filter { !["id", "meta", "status"].contains($0.name) }).withSortedMembers
    }
    return both[0] == both[1]
  }
}

extension JSONValue {
  func overlaid(with other: JSONValue) -> JSONValue {
    guard members != nil, let stated = other.members else {
      return other.string?.allSatisfy(\.isWhitespace) == true ? self : other
    }
    var result = self
    for member in stated {
      result.setMember(member.name, to: self[member.name]?.overlaid(with: member.value) ?? member.value)
    }
    return result
  }
}

extension Check {
  static let address: Check = Check(
    subject: "the call's latest address", advice: "confirm it with the caller")
}
