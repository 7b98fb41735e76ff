import QuartetBase
package import QuartetIdentifiers
package import QuartetJSON

/// A patient is recognised by the present name and address, and found by former ones too.
extension R4.Patient {
  /// A search finds a patient by this many names, and as many postcodes. Each pair costs index rows.
  private static let searchedMax = 3

  /// Present names come first, and the official one leads them.
  package var names: [JSONValue] { Self.ordered(json["name"], preferring: "official") }
  var addresses: [JSONValue] { Self.ordered(json["address"], preferring: "home") }

  private static func ordered(_ list: JSONValue?, preferring use: String) -> [JSONValue] {
    let all = list?.array ?? []
    guard all.count > 1 else { return all }
    func isCurrent(_ one: JSONValue) -> Bool { one.isCurrent(at: .farFuture) && one["use"]?.string != "maiden" }
    let present = all.filter(isCurrent)
    let former = all.filter { !isCurrent($0) }.sorted {
      $0["period"]?["end"]?.string ?? "" > $1["period"]?["end"]?.string ?? ""
    }
    return present.filter { $0["use"]?.string == use } + present.filter { $0["use"]?.string != use } + former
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

  /// The details that every version indexes. The choice ignores periods, and stored rows depend on it.
  var spelledAsIndexed: SpelledDemographics {
    func pick(_ member: String, _ use: String) -> JSONValue? {
      json[member]?.array?.first { $0["use"]?.string == use } ?? json[member]?[0]
    }
    return spelled(pick("name", "official"), pick("address", "home"))
  }

  /// Each searched name with each searched postcode. It is empty if the record has no second name or address.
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
  /// Whether an identifier, name or address is in use at a time.
  package func isCurrent(at time: Instant) -> Bool {
    guard self["use"]?.string != "old" else { return false }
    guard let end = self["period"]?["end"]?.string else { return true }
    return PartialDateTime(end).latest.map { $0 >= time } ?? (end >= "2100")
  }
}

extension Instant {
  /// Index rows must not depend on a clock, so they count any end before this time as past. Later ends, such as
  /// 9999-12-31, are how some systems write that there is none.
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
