import QuartetBase
import QuartetEncounters

/// Remembers the deaths and restrictions that were acknowledged, and judges what became of them.
///
/// No wish denies an alert. So each one must be on the record that stays in the end, and every order that was asked for
/// after it must have been refused or warned.
struct AlertLedger {
  /// What was acknowledged up to some moment.
  private struct Knowledge {
    var alerts: [ResourceID: [PatientAlert]] = [:]
    var survivors: [ResourceID: ResourceID] = [:]

    /// The alerts of all records that are known to be of one person with this one.
    func alerts(ofPersonWith id: ResourceID) -> [PatientAlert] {
      let all = alerts.filter { survivor(of: $0.key) == survivor(of: id) }.flatMap(\.value)
      return [.deceased, .restricted].filter(all.contains)
    }

    private func survivor(of id: ResourceID) -> ResourceID {
      var id = id
      for _ in survivors.indices { id = survivors[id] ?? id }
      return id
    }
  }

  private static let orders: Set<String> = [
    IssuePrescription.name, RecordDispense.name, BookAppointment.name, RebookAppointment.name, TakeOverBooking.name,
  ]

  private var known: Knowledge = Knowledge()
  private var wishes: [(name: String, requests: [Identifier], known: Knowledge)] = []

  mutating func acknowledged(_ alert: PatientAlert, of patient: ResourceID) {
    if known.alerts[patient]?.contains(alert) != true { known.alerts[patient, default: []].append(alert) }
  }

  mutating func acknowledged(mergeOf duplicate: ResourceID, into survivor: ResourceID) {
    known.survivors[duplicate] = survivor
  }

  /// Call it before the wish is sent for the first time.
  mutating func wished(_ name: String, as requests: [Identifier]) { wishes.append((name, requests, known)) }

  /// Returns the first alert that was lost or passed in silence.
  func violation(in store: SettledStore) -> String? {
    for (patient, alerts) in known.alerts.sorted(by: { $0.key < $1.key }) {
      let kept = store.person(patient)?.alerts ?? []
      if let lost = alerts.first(where: { !kept.contains($0) }) { return "'\(lost)' of Patient/\(patient) is lost" }
    }
    var judged: Set<Identifier> = []
    for wish in wishes {
      // A wish that settles another has the same requests, which may have been carried out before it.
      for request in wish.requests where judged.insert(request).inserted {
        guard let record = store.record(of: request), Self.orders.contains(record.operation),
          let patient = record.patient, !record.warnings.contains(where: { $0.code == .unchecked })
        else { continue }
        let warned = record.warnings.map(\.code.name)
        if let passed = wish.known.alerts(ofPersonWith: patient).first(where: { !warned.contains($0.name) }) {
          return "\(wish.name) passed '\(passed)' of Patient/\(patient) without a warning"
        }
      }
    }
    return nil
  }
}
