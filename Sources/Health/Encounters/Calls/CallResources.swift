import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// The resources of a call in all nations, as far as the caller can read them now.
struct CallResources {
  var read: [StoredJSON] = []
  /// Resources that the index lists but that could not be read. Every role may read the index, so this includes
  /// resources that the caller has no permission to read.
  var unread: [ResourceName] = []
  var silent: [Nation] = []

  static let orderTypes: [String] = [R4.MedicationRequest.type, R4.Appointment.type]

  func has(_ type: String) -> Bool { read.contains { $0.type == type } || unread.contains { $0.type == type } }

  func warnings(ofSilence code: EncounterWarning.Code, _ consequence: String) -> [EncounterWarning] {
    silent.map {
      EncounterWarning(code, "'\($0)' does not answer or you lack permission to read its data, so \(consequence)")
    }
  }
}

extension StoredJSON {
  package var reference: String { "\(type)/\(id)" }

  package var isOpenOrder: Bool { json.isOpenOrder }
}

extension JSONValue {
  var isOpenOrder: Bool {
    CallResources.orderTypes.contains(resourceType ?? "")
      && ["active", "on-hold", "booked", "arrived", "checked-in"].contains(self["status"]?.string)
  }
}

extension StoreContext {
  /// Reads the resources that belong to a call, from all reachable nations.
  /// - Parameter types: the resource types to read, or nil for all.
  func callParts(of encounter: ResourceID, types: [String]? = nil) async -> CallResources {
    let options = ReadOptions(timeout: clock.rest / 4)
    let answers = await unlessFailed {
      try await everywhereInReach { (store) async throws(QuartetError) -> [Key] in
        // Imported ids are not unique across nations. Skip another nation that has its own encounter with this id,
        // because the resources there belong to that encounter.
        if !encounter.isMadeHere, store.nation != encounter.home,
          try await store.get(Keys.head(R4.Encounter.type, encounter), options: options).value != nil
        {
          return []
        }
        var keys: [Key] = []
        var pages = store.pages(RangeQuery(range: Keys.ofEncounter(encounter)), options: options).makeAsyncIterator()
        while let page = try await pages.next() { keys += page.value.items.map(\.key) }
        return keys
      }
    }
    var parts = CallResources(silent: answers?.silent.map(\.nation) ?? Nation.allCases)
    for (nation, keys) in answers?.heard ?? [] {
      let names = keys.compactMap { $0.resource(at: nation) }.filter { types?.contains($0.type) ?? true }
      // Read each type separately, because the caller may have permission for only some of them.
      for (type, names) in Dictionary(grouping: names, by: \.type).sorted(by: { $0.key < $1.key }) {
        let found = await unlessFailed { try await bodies(type, names.map(\.id), near: nation) }
        for name in names {
          if let json = found?[name.id], json.resourceType == type {
            parts.read.append(StoredJSON(type: type, id: name.id, nation: nation, json: json))
          } else {
            parts.unread.append(name)
          }
        }
      }
    }
    return parts
  }
}

extension CheckReader {
  func callParts(of encounter: ResourceID, types: [String]? = nil, for check: Check) async -> CallResources {
    await read(check) { await $0.callParts(of: encounter, types: types) }.value
      ?? CallResources(silent: Nation.allCases)
  }

  /// Warns that a call which has become more urgent still has open bookings, if the decision left that step.
  func warnOfBookings<Result>(_ performed: inout Performed<Result>) async {
    guard let call = performed.takeCallToFinish() else { return }
    performed.warnings += await warnings(
      ofOrdersIn: call.home == nil ? ResourceID(call.text, at: performed.nation) ?? call : call,
      types: [R4.Appointment.type], although: CallChange.reason)
  }

  /// Returns warnings about the call's prescriptions or bookings that remain open despite the change described by
  /// `cause`.
  func warnings(ofOrdersIn encounter: ResourceID, types: [String], although cause: String) async
    -> [EncounterWarning]
  {
    let parts = await callParts(of: encounter, types: types, for: .openOrders)
    let groups = [
      (parts.read.filter(\.isOpenOrder).map(\.reference), "is still active"),
      (parts.unread.map(\.description), "may still be active"),
    ]
    return groups.filter { !$0.0.isEmpty }.map { about, state in
      EncounterWarning(
        .orderStands,
        "\(cause), but a prescription or booking for it \(state): "
          + "have that order cancelled unless it is still needed",
        about: about)
    } + parts.warnings(ofSilence: .orderStands, "a prescription or booking may still be active in that nation")
  }
}

extension Check {
  static let openOrders: Check = Check(
    subject: "open prescriptions and bookings", advice: "have any that are not needed cancelled",
    ownCodes: [.orderStands])
}
