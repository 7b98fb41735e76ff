import QuartetBase
package import QuartetIdentifiers
package import QuartetJSON

/// Current and former names and addresses. The current ones identify a patient, but a search also finds the patient by
/// former ones.
extension R4.Patient {
  /// The maximum number of names, and of postcodes, by which a search finds a patient. Each combination of a name and a
  /// postcode needs additional index rows.
  private static let searchedMax = 3

  /// The patient's names: first the current official name, then other current names, then former names.
  package var names: [JSONValue] { Self.ordered(json["name"], preferring: "official") }
  var addresses: [JSONValue] { Self.ordered(json["address"], preferring: "home") }

  private static func ordered(_ list: JSONValue?, preferring use: String) -> [JSONValue] {
    let all = list?.array ?? []
    guard all.count > 1 else { return all }
    func isCurrent(_ one: JSONValue) -> Bool { one.isCurrent(at: .farFuture) && one["use"]?.string != "maiden" }
    let present = all.filter(isCurrent)
    func end(of one: JSONValue) -> String { one["period"]?["end"]?.string ?? "" }
    let former = all.filter { !isCurrent($0) }.sorted {
      end(of: $0) > end(of: $1)
    }
    let added = present.prefix(while: \.isAdded)
    func isPreferred(_ one: JSONValue) -> Bool { one["use"]?.string == use || one["use"] == nil && added.contains(one) }
    return present.filter(isPreferred) + present.filter { !isPreferred($0) } + former
  }

  func demographics(_ name: JSONValue?, _ address: JSONValue?) -> Demographics {
    Demographics(
      given: name?["given"]?[0]?.string, family: name?["family"]?.string, birthDate: json["birthDate"]?.string,
      gender: json["gender"]?.string, postcode: address?["postalCode"]?.string)
  }

  private func spelled(_ name: JSONValue?, _ address: JSONValue?) -> SpelledDemographics {
    let given = name?["given"]?.array ?? []
    return SpelledDemographics(demographics(name, address), furtherGiven: given.dropFirst().compactMap(\.string))
  }

  var spelled: SpelledDemographics { spelled(names.first, addresses.first) }

  /// The demographics that every release indexes: the official name and the home address, or else the first of each.
  /// The choice ignores validity periods. Do not change it, because stored index rows depend on it.
  var spelledAsIndexed: SpelledDemographics {
    func pick(_ member: String, _ use: String) -> JSONValue? {
      json[member]?.array?.first { $0["use"]?.string == use } ?? json[member]?[0]
    }
    return spelled(pick("name", "official"), pick("address", "home"))
  }

  /// The demographics for each combination of a searchable name and a searchable postcode. Empty if the record has
  /// neither a second name nor a second address.
  var spelledVariants: [SpelledDemographics] {
    let (names, addresses) = (names, addresses)
    guard names.count > 1 || addresses.count > 1 else { return [] }
    func searched(_ list: [JSONValue], by members: [String]) -> [JSONValue?] {
      var seen: Set<[JSONValue?]> = [members.map { _ in nil }]
      let distinct = list.filter { one in seen.insert(members.map { one[$0] }).inserted }
      return distinct.isEmpty ? [nil] : Array(distinct.prefix(Self.searchedMax))
    }
    return searched(names, by: ["given", "family"]).flatMap { name in
      searched(addresses, by: ["postalCode"]).map { spelled(name, $0) }
    }
  }
}

extension JSONValue {
  /// Returns true unless this identifier, name or address is marked as old, or its period ended before `time`.
  package func isCurrent(at time: Instant) -> Bool {
    guard self["use"]?.string != "old" else { return false }
    guard let end = self["period"]?["end"]?.string else { return true }
    return PartialDateTime(end).latest.map { $0 >= time } ?? (end >= "2100")
  }
}

extension Instant {
  /// 1 January 2100. Indexing uses this fixed date as "now", because index rows must not depend on when they are built.
  ///
  /// As a result, indexing treats a validity period with any realistic end date as ended. An end such as 9999-12-31,
  /// which some systems write to mean "no end", still counts as current.
  static let farFuture: Instant = SharedRow.epoch.adding(seconds: 4_102_444_800)
}

extension PatientNumber {
  /// Returns nil unless the FHIR identifier is a valid number of a national scheme.
  package init?(identifier: JSONValue?) {
    guard let scheme = identifier?["system"]?.string.flatMap({ Scheme(system: $0) }),
      let value = identifier?["value"]?.string, let number = try? PatientNumber(value, as: scheme)
    else { return nil }
    self = number
  }
}
