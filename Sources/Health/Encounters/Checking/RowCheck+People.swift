import QuartetBase
import QuartetIdentifiers

// Checks invariant 18: each resource belongs to exactly one person. Resolving a violation takes human judgement, so
// each is reported as a note instead of a fault.
extension RowCheck {
  mutating func checkOwner(_ name: ResourceName, _ facts: CheckedFields) {
    if let reference = facts.described {
      let people = reference.fitting(reference.number.map { self.people(with: $0) } ?? [], \.identity)
      guard people.count != 1 else { return }
      let reason = people.isEmpty ? "no stored patient matches its details" : "several patients match its details"
      report(
        18, "the resource is not part of any patient's record: \(reason)", name, people.map { "\($0.name)" },
        isNote: true)
    }
    checkAlertsWereCarried(name, facts)
    guard let identity = facts.identity, identity.isActive else { return }
    // Skip verified numbers, whose uniqueness is checked under invariant 10.
    for number in identity.numbers where !identity.verified.contains(number) {
      let people = people(with: number).filter(\.identity.isActive).map { "\($0.name)" }.sorted()
      guard people.count > 1 else { continue }
      report(18, "these patients have the same number: merge them, or correct a number", people, isNote: true)
    }
    for id in facts.replaced {
      guard let other = patient(id, near: nation), other.facts.successor == nil, other.facts.intent == nil,
        // Only imported records are reported here. `checkBorders` covers the others.
        rows.head(name, of: nation)?.head?.isImported == true
      else { continue }
      report(
        18, "this imported patient record says that it replaces another record, but the two were not merged", name,
        ["\(other.name)"], isNote: true)
    }
  }

  /// Reports a merged record whose death or restriction alert is missing from the surviving record. Releases up to
  /// 0.3.0 could cause that.
  private mutating func checkAlertsWereCarried(_ name: ResourceName, _ facts: CheckedFields) {
    guard let id = facts.successor else { return }
    for alert in [PatientAlert.deceased, .restricted] where facts.alerts.contains(alert) {
      guard let other = patient(id, near: nation), !(other.facts.alerts + other.facts.deniedAlerts).contains(alert)
      else { continue }
      report(
        18, "a merged record has the alert '\(alert)', but the surviving record does not: amend the surviving record",
        name,
        ["\(other.name)"],
        isNote: true)
    }
  }

  /// Returns the people who have this NHS, CHI or H&C number, each as the record that survives all merges.
  private mutating func people(with number: PatientNumber) -> [(name: ResourceName, identity: PersonIdentity)] {
    var people: [(name: ResourceName, identity: PersonIdentity)] = []
    let prefix = Keys.patients(ofNumber: rows.secrets.code(of: number)).start
    for home in Nation.allCases {
      for key in rows.keys(prefix, of: home) {
        guard let id = key.lastPart.flatMap({ ResourceID($0, at: home) }), var found = patient(id, near: home),
          let own = found.facts.identity, own.numbers.contains(number)
        else { continue }
        for _ in 0..<MergedRecords.countMax {
          guard let next = found.facts.successor.flatMap({ patient($0, near: found.name.id.home ?? home) }) else {
            break
          }
          found = next
        }
        guard let identity = found.facts.identity else { continue }
        let place = people.firstIndex { $0.name == found.name && $0.name.id.home == found.name.id.home } ?? people.count
        if place == people.count { people.append((found.name, identity)) }
        people[place].identity.add(own)
      }
    }
    return people
  }

  private mutating func patient(_ id: ResourceID, near: Nation) -> (name: ResourceName, facts: CheckedFields)? {
    for home in id.home.map({ [$0] }) ?? [near] + Nation.allCases {
      guard let id = ResourceID(id.text, at: home), let facts = facts(R4.Patient.type, id) else { continue }
      return (ResourceName(type: R4.Patient.type, id: id), facts)
    }
    return nil
  }
}
