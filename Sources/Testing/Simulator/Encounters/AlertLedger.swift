import QuartetBase
import QuartetEncounters

/// Checks that acknowledged patient alerts (deceased or restricted) are neither lost nor ignored.
///
/// The simulated workload never withdraws an alert. So at the end each alert must be on the patient's surviving record,
/// and every prescription, dispense or booking requested after it must have been refused or given a warning.
struct AlertLedger {
  /// The alerts and patient merges that had been acknowledged at one point in time.
  private struct AcknowledgedAlerts {
    var alerts: [ResourceID: [PatientAlert]] = [:]
    var survivors: [ResourceID: ResourceID] = [:]

    /// Returns the alerts of the patient record `id` and of all records known to be merged with it.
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
    IssuePrescription.name, RecordDispense.name, BookAppointment.name, RebookAppointment.name,
    CreateReplacementBooking.name,
  ]

  private var known: AcknowledgedAlerts = AcknowledgedAlerts()
  private var wishes: [(name: String, requests: [Identifier], known: AcknowledgedAlerts)] = []

  mutating func acknowledged(_ alert: PatientAlert, of patient: ResourceID) {
    if known.alerts[patient]?.contains(alert) != true { known.alerts[patient, default: []].append(alert) }
  }

  mutating func acknowledged(mergeOf duplicate: ResourceID, into survivor: ResourceID) {
    known.survivors[duplicate] = survivor
  }

  /// Records an operation with the alerts acknowledged so far. Call this before the operation is first sent.
  mutating func wished(_ name: String, as requests: [Identifier]) { wishes.append((name, requests, known)) }

  /// Describes the first alert that was lost, or that an operation ignored without a warning. Returns nil if there is
  /// none.
  func violation(in store: SettledStore) -> String? {
    for (patient, alerts) in known.alerts.sorted(by: { $0.key < $1.key }) {
      let kept = store.person(patient)?.alerts ?? []
      if let lost = alerts.first(where: { !kept.contains($0) }) {
        return "the alert '\(lost)' of Patient/\(patient) is lost"
      }
    }
    var judged: Set<Identifier> = []
    for wish in wishes {
      // Check each request id once, against the alerts known when it was first sent. A retry after an unknown outcome
      // reuses the id, but the first attempt may already have been applied, before any newer alert existed.
      for request in wish.requests where judged.insert(request).inserted {
        guard let record = store.record(of: request), Self.orders.contains(record.operation),
          let patient = record.patient, !record.warnings.contains(where: { $0.code == .unchecked })
        else { continue }
        let warned = record.warnings.map(\.code.name)
        if let passed = wish.known.alerts(ofPersonWith: patient).first(where: { !warned.contains($0.name) }) {
          return "\(wish.name) succeeded despite the alert '\(passed)' of Patient/\(patient) without a warning"
        }
      }
    }
    return nil
  }
}
