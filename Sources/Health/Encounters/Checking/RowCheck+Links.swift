import QuartetBase
import QuartetJSON

extension RowCheck {
  /// Reports a resource that was not updated when its call was linked to another patient. This is only a note, because
  /// earlier releases, and roles that may not change prescriptions or bookings, leave such resources behind.
  mutating func checkLink(_ name: ResourceName, _ facts: CheckedFields) {
    guard let (encounter, named) = facts.partOfCall else { return }
    let standing: PatientLinkStatus = rows.standing(of: named, in: encounter, near: nation)
    let about: [String] = ["\(R4.Encounter.type)/\(encounter)"]
    let advice = "run 'quartet encounters finish-links'"
    if standing.isMisleading {
      return report(18, "the resource still names its call's previous patient: \(advice)", name, about, isNote: true)
    }
    let home: Nation = encounter.home ?? nation
    guard facts.isOpenOrder, standing.subject != nil, let link = rows.links(of: encounter, in: home)?.last,
      !rows.isThere(Keys.head(R4.Communication.type, link.message(about: name, in: home)), of: home)
    else { return }
    report(
      18, "the order's pharmacy or clinic was not notified of its new patient: \(advice)", name, about, isNote: true)
  }
}

extension CheckedRows: PatientLinkRows {
  mutating func subject(of encounter: ResourceID, version: UInt64?, in nation: Nation) -> JSONValue? {
    let name = ResourceName(type: R4.Encounter.type, id: encounter)
    guard let version else { return body(name, of: nation)?.facts.subject }
    return oldFacts(name, version, of: nation)?.subject
  }

  mutating func head(of encounter: ResourceID, version: UInt64?, in nation: Nation) -> ResourceHead? {
    let name = ResourceName(type: R4.Encounter.type, id: encounter)
    guard let version else { return head(name, of: nation)?.head }
    return oldHead(name, version, of: nation)?.head
  }

  mutating func operation(of request: Identifier, in nation: Nation) -> String? {
    record(request, of: nation)?.operation
  }

  mutating func successor(of patient: ResourceID, in nation: Nation) -> ResourceID? {
    body(ResourceName(type: R4.Patient.type, id: patient), of: nation)?.facts.successor
  }
}
