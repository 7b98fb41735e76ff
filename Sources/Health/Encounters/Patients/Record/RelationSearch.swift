import QuartetBase
import QuartetJSON
import QuartetModel

/// The index ranges in which a patient's unmerged records are found, by national number and by similar demographics.
struct RelationSearch {
  let numberRanges: [KeyRange]
  private let searches: [PatientSearch]

  /// A match by demographics alone must cover all fields of one of these sets. Accepting any three fields would also
  /// match relatives and namesakes.
  private static var identifyingFieldSets: [Set<Int>] {
    let (given, family, born, postcode) = (0, 1, 2, 4)
    return [[family, born], [given, born, postcode], [given, family, postcode]]
  }

  init(_ patient: R4.Patient, _ secrets: IndexKeys, at now: Instant) {
    numberRanges = patient.numbers(at: now).map { Keys.patients(ofNumber: secrets.code(of: $0.number)) }
    searches = Self.searches(for: patient, secrets)
  }

  var ranges: [KeyRange] { numberRanges + searches.flatMap(\.ranges) }

  /// Returns the records whose demographics are similar, given each nation's rows in ``ranges``.
  func alike(in rows: [Nation: [KeyRange: [KeyValue]]]) -> [ResourceID] {
    searches.flatMap { search in
      Nation.allCases.flatMap { nation in
        search.agreements(in: rows[nation] ?? [:])
          .filter { Self.identifyingFieldSets.contains(where: $0.value.isSuperset) }
          .keys.sorted().compactMap { ResourceID($0, at: nation) }
      }
    }
  }

  /// Returns the demographic searches to run for a patient. The date of birth is also tried with day and month swapped,
  /// a common mistake. Dates of birth are indexed together with the gender, so an unknown gender is tried as both
  /// female and male.
  private static func searches(for patient: R4.Patient, _ secrets: IndexKeys) -> [PatientSearch] {
    let details = patient.demographics
    guard details.given != nil || details.family != nil else { return [] }
    var dates = [details.birthDate]
    if let parts = details.birthDate?.split(separator: "-"), parts.count == 3, parts[1] != parts[2], parts[2] <= "12" {
      dates.append("\(parts[0])-\(parts[2])-\(parts[1])")
    }
    let both: [String?] = ["female", "male"]
    let genders = details.birthDate == nil || both.contains(details.gender) ? [details.gender] : both
    return dates.flatMap { date in
      genders.map { gender in
        var variant = patient
        variant.json.setMember("birthDate", to: .text(date))
        variant.json.setMember("gender", to: .text(gender))
        return PatientSearch(variant.spelled, secrets)
      }
    }.filter(\.isPossible)
  }
}
