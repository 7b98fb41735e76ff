import QuartetBase
import QuartetJSON

package typealias SafetySummary = PatientRecord.SafetySummary

extension PatientRecord {
  /// What is recorded about a call's patient, to be read before prescribing, dispensing or sending a unit.
  ///
  /// The summary lists recorded facts and makes no clinical judgement. An empty list means that nothing is recorded in
  /// Quartet, or that the part could not be read (see ``gaps``). In particular, it never rules out an allergy. **This
  /// is patient data**: show it, but never log it.
  public struct SafetySummary: Hashable, Sendable, Encodable {
    /// How far back ``medicines`` and ``calls`` reach.
    public static let recentDays: Int64 = 90
    /// The maximum number of allergies or items that warnings list. Warnings are stored in the request record, which
    /// has a size limit.
    static let namedMax: Int = 100

    /// The id of the call's patient record, or nil if it could not be found.
    public internal(set) var patient: ResourceID?
    /// The alerts of all records that are certainly the patient's.
    public internal(set) var alerts: [PatientAlert] = []
    /// The patient's active Flag resources.
    public package(set) var flags: [Entry] = []
    /// Current and recent prescription items, medication statements, administrations and dispenses. Latest first.
    public package(set) var medicines: [Entry] = []
    /// The patient's other recent calls, latest first.
    public package(set) var calls: [Entry] = []
    /// The danger at the scene of this call.
    public package(set) var danger: String?
    /// The records that are only possibly the patient's. They contribute nothing but ``allergies``.
    public package(set) var possibleRecords: [ResourceID] = []
    /// The parts that could not be read completely. Show these as prominently as an allergy.
    public package(set) var gaps: [Gap] = []

    /// The allergies of all related records, in the order of ``allergies``.
    var allergyEntries: [RecordEntry] = []
    /// The prescription items of all related records, and their supplies without a prescription. Operations compare them
    /// with allergies and new items to produce warnings.
    var items: [RecordEntry] = []
    /// The items that the caller's roles may not read, as `Type/id`.
    var unreadableItems: [String] = []
    var silent: [Nation] = []
    /// The warnings that an operation passes on to its caller. They report an incomplete search (`unchecked`), and a
    /// death or restriction on an unmerged record that may be this patient's.
    package var warnings: [EncounterWarning] = []
    /// The unmerged records that are the patient's, or may be.
    package var related: [RelatedRecord] = []
    /// The patient record that was created with the call, if the call has since been linked to another patient.
    package var caller: ResourceID?
    package var hasPossibleFlags: Bool = false

    /// The patient's allergies, except those entered in error, plus the active allergies of ``possibleRecords``. Active
    /// allergies come first, starting with those of high criticality.
    public var allergies: [Allergy] { allergyEntries.compactMap { Allergy($0) } }

    public var allergyStatus: AllergyStatus {
      let statuses: [AllergyStatus] =
        allergies.map(\.status) + gaps.filter { $0.part == .allergies }.map { _ in .unread }
      return [.active, .possible, .unread, .noKnownAllergy, .ended].first(where: statuses.contains) ?? .nothingRecorded
    }

    /// The records whose data the summary shows. Log an ``Access`` to each.
    public var records: [ResourceID] {
      let owners: [ResourceID] = allergyEntries.map(\.owner) + (flags + medicines + calls).map(\.record)
      return Set(owners + [patient].compactMap(\.self)).sorted()
    }

    package var certainRecords: [ResourceID] { related.map(\.id).filter { !possibleRecords.contains($0) } }

    var activeAllergies: [RecordEntry] { allergyEntries.filter { $0.activeAllergy != nil } }

    /// Withholds the flags, medicines and earlier calls, and adds a ``Gap`` with `reason` for each of these sections.
    /// ``possibleRecords`` is reduced to the records that have an allergy in the summary. The allergies, the alerts and
    /// the danger at this call's scene are kept.
    package mutating func withholdDetails(because reason: String) {
      flags = []
      medicines = []
      calls = []
      possibleRecords = possibleRecords.filter { record in allergyEntries.contains { $0.owner == record } }
      gaps =
        gaps.filter { $0.part == .allergies } + [Part.alerts, .medicines, .calls].map { Gap(part: $0, reason: reason) }
    }

    private enum CodingKeys: CodingKey {
      case patient, allergyStatus, allergies, alerts, flags, medicines, calls, danger, possibleRecords, gaps
    }

    public func encode(to encoder: any Encoder) throws {
      var fields = encoder.container(keyedBy: CodingKeys.self)
      try fields.encodeIfPresent(patient, forKey: .patient)
      try fields.encode(allergyStatus, forKey: .allergyStatus)
      try fields.encode(allergies, forKey: .allergies)
      try fields.encode(alerts, forKey: .alerts)
      try fields.encode(flags, forKey: .flags)
      try fields.encode(medicines, forKey: .medicines)
      try fields.encode(calls, forKey: .calls)
      try fields.encodeIfPresent(danger, forKey: .danger)
      try fields.encode(possibleRecords, forKey: .possibleRecords)
      try fields.encode(gaps, forKey: .gaps)
    }
  }
}

extension PatientRecord.SafetySummary {
  /// The status of one allergy, or of a patient's allergies overall. Later versions may add values.
  public struct AllergyStatus: Hashable, Sendable, CustomStringConvertible, Encodable {
    public let name: String
    /// A sentence to display when this is the status of a whole summary.
    public let text: String

    public static let active: Self = Self(name: "active", text: "Active allergies are recorded.")
    public static let possible: Self = Self(
      name: "possible", text: "A record that may be this patient's has an active allergy: ask the patient.")
    /// No active allergy was found, but the search was incomplete.
    public static let unread: Self = Self(name: "unread", text: "Not all allergies could be read: ask the patient.")
    /// Somebody has recorded a statement such as "no known drug allergy".
    public static let noKnownAllergy: Self = Self(
      name: "no-known-allergy", text: "A statement of 'no known allergy' is recorded: check its date and scope.")
    public static let ended: Self = Self(
      name: "ended", text: "Only ended allergies are recorded here: ask the patient.")
    public static let nothingRecorded: Self = Self(
      name: "nothing-recorded", text: "Nothing about allergies is recorded here: ask the patient.")

    public var description: String { name }

    public func encode(to encoder: any Encoder) throws { try name.encode(to: encoder) }
  }

  public struct Allergy: Hashable, Sendable, Encodable {
    public var resource: StoredJSON
    /// The patient record that the allergy belongs to.
    public var record: ResourceID
    /// `active`, `possible`, `no-known-allergy`, `ended`, or `nothing-recorded` for "no information about allergies".
    public var status: AllergyStatus
    /// The substance, criticality and reactions as recorded. For an entry that is not active, also its date and how it
    /// ended, if it has.
    public var text: String

    /// ``text``, marked if the allergy is only possibly the patient's.
    package var line: String { status == .possible ? "Possibly allergic, according to another record: \(text)" : text }

    fileprivate init?(_ entry: RecordEntry) {
      guard let allergy = R4.AllergyIntolerance(json: entry.resource.json) else { return nil }
      resource = entry.resource
      record = entry.owner
      text = allergy.json.allergyText.shortened(to: AmendEncounter.textBytesMax)
      guard !allergy.isActive else {
        status = entry.isCertain ? .active : .possible
        return
      }
      status = allergy.meansNoInformation ? .nothingRecorded : allergy.ending == nil ? .noKnownAllergy : .ended
      let date: String? = allergy.json["recordedDate"]?.string.map { "recorded \($0.prefix(10))" }
      text += " [\([date ?? "undated", allergy.ending].compactMap(\.self).joined(separator: ", "))]"
    }
  }

  /// A flag, a medicine or a call.
  public struct Entry: Hashable, Sendable, Encodable {
    public var resource: StoredJSON
    /// The patient record that the resource belongs to.
    public var record: ResourceID
    /// A flag's text, a medicine with its dosage and status, or a call's complaint and whether it is still open.
    public var text: String
    /// When a medicine was prescribed, given or supplied, or a call began, if the exact time is recorded.
    public var time: Instant?
    /// The danger at the scene of a call.
    public var danger: String?

    /// The whole entry as one line. The danger comes before the complaint, so that it is not cut off.
    package func line(time format: (Instant) -> String) -> String {
      [time.map(format), danger.map { "UNSAFE SCENE (\($0))" }, text].compactMap(\.self).joined(separator: ": ")
    }
  }

  /// A section of the summary. Later versions may add more.
  public struct Part: Hashable, Sendable, CustomStringConvertible, Encodable {
    public let name: String

    public static let allergies: Self = Self(name: "allergies")
    /// Alerts and flags.
    public static let alerts: Self = Self(name: "alerts")
    public static let medicines: Self = Self(name: "medicines")
    public static let calls: Self = Self(name: "calls")

    public var description: String { name }

    public func encode(to encoder: any Encoder) throws { try name.encode(to: encoder) }
  }

  /// A notice that one part of the summary may be incomplete. It contains no patient data.
  public struct Gap: Hashable, Sendable, CustomStringConvertible, Encodable {
    public var part: Part
    public var reason: String

    public var description: String { "Not all \(part) could be read, because \(reason)." }
  }

  package struct RelatedRecord: Hashable, Sendable {
    package var id: ResourceID
    package var patient: R4.Patient
  }
}
