package import QuartetBase

/// Every key of the domain, in one place. Parts are ids, codes, digits and HMACs: no part has a slash, and numbers have a
/// fixed width, so that the order of keys is that of what they mean.
package enum Keys {
  /// In the place of a time or rank that is not known: letters come after all digits, and older programs pass over the row.
  private static let unknown = "unknown"

  // MARK: Resources

  /// The resource as it stands.
  package static func body(_ type: String, _ id: ResourceID) -> Key { Key("r/\(type)/\(id)") }
  /// Its version, status and chain digest.
  package static func head(_ type: String, _ id: ResourceID) -> Key { Key("v/\(type)/\(id)") }
  /// The body of a version that was superseded.
  package static func oldBody(_ type: String, _ id: ResourceID, _ version: UInt64) -> Key {
    Key("h/\(type)/\(id)/\(padded(Int64(version), 10))")
  }
  /// The head of that version.
  package static func oldHead(_ type: String, _ id: ResourceID, _ version: UInt64) -> Key {
    Key("hv/\(type)/\(id)/\(padded(Int64(version), 10))")
  }
  static func oldHeads(_ type: String, _ id: ResourceID) -> KeyRange {
    KeyRange(prefix: Key("hv/\(type)/\(id)/"))
  }

  /// The seal of the keys with which the keyspace's index rows were made.
  package static let indexKeys = Key("meta/index-keys")

  /// Says that a service has had a task. Older checkers report unknown rows under the prefixes that they know, so it
  /// has a prefix of its own.
  static func knownQueue(_ service: String) -> Key { Key("quartet/queues/\(service)") }
  /// The slot that was last added to an existing schedule at this time.
  package static func slotStart(_ schedule: ResourceID, _ start: Instant) -> Key { Key("quartet/slots/\(schedule)/\(start.sortText)") }

  /// Says that the keyspace has the index rows of 0.3.0: it began with that version, or was rebuilt by it.
  static let fullyIndexed = Key("quartet/indexed")
  /// Marks a data key that the keyspace has left. The seal's history would not tell that after a compaction.
  static func retiredKey(_ id: UInt32) -> Key { Key("quartet/retired/\(DataKeys.text(ofKeyID: id))") }
  package static let retiredKeys = KeyRange(prefix: Key("quartet/retired/"))
  /// The last completed dispense of an item that an import has brought.
  package static func importedDispense(of item: ResourceID) -> Key { Key("quartet/dispensed/\(item)") }

  // MARK: Retention

  /// Holds the time before which the keyspace's lists may lack archived entries. Every role may read this prefix.
  package static let archiveHorizon = Key("quartet/indexed/archive")
  /// Exists while a call moves into or out of the archive.
  package static func archiving(_ encounter: ResourceID) -> Key { Key("quartet/archiving/\(encounter)") }
  package static let archiving = KeyRange(prefix: Key("quartet/archiving/"))
  /// Keeps the imported id of an archived resource from being given to another.
  package static func archivedID(_ type: String, _ id: ResourceID) -> Key { Key("quartet/archived/\(type)/\(id)") }
  package static let archivedIDs = KeyRange(prefix: Key("quartet/archived/"))
  /// A job's transaction without a request record puts a row here, so that a revert takes it for an operation.
  package static let jobSteps = KeyRange(prefix: Key("quartet-retention/steps/"))
  /// The certificate that first wrote a recalled request record. Desks cannot write here, so they cannot forge it.
  package static func firstWriter(of request: Identifier) -> Key { Key("quartet/writers/\(request.hex)") }
  /// Says that a resource was erased. An imported id may be a patient's number, so the key has a hash.
  package static func erased(_ type: String, _ id: ResourceID, _ secrets: IndexKeys) -> Key {
    Key("quartet/erased/\(secrets.code(ofID: id.text, type: "erased \(type)"))")
  }
  /// The name of the latest file. It is in England's keyspace from the first run on, and not encrypted.
  package static let lastArchiveFile = Key("quartet-retention/last-file")
  /// The archive's inventory, with one unencrypted row for each file.
  package static let archiveInventory = KeyRange(prefix: Key("quartet-retention/files/"))
  /// When archiving last ran to its end, in seconds since 1970. It is in England's keyspace, and not encrypted.
  package static let lastArchiveRun = Key("quartet-retention/last-run")

  // MARK: Patients' records

  static let filings = "quartet/of/"
  /// How the keys begin of what names a patient's record.
  static func filing(_ patient: ResourceID) -> String { "\(filings)\(patient)/" }
  /// The same for a number. No id has an equals sign.
  static func filing(number code: String) -> String { "\(filings)=\(code)/" }
  /// The same for the resources that use a Binary. No id has an at sign.
  static func users(ofBinary id: ResourceID) -> String { "\(filings)@\(id)/" }
  static func filed(_ prefix: String, _ type: String, _ id: ResourceID) -> Key { Key("\(prefix)\(type)/\(id)") }

  // MARK: Requests

  /// What a request did: its memory and the audit's record in one.
  package static func request(_ id: Identifier) -> Key { Key("rq/\(id.hex)") }
  package static let requests = KeyRange(prefix: Key("rq/"))
  /// The requests that wrote about a patient, oldest first.
  package static func audit(_ patient: ResourceID, _ at: Instant, _ request: Identifier) -> Key {
    Key("ix/au/pat/\(patient)/\(at.sortText)/\(request.hex)")
  }
  static let audits = KeyRange(prefix: Key("ix/au/pat/"))
  package static func audit(_ patient: ResourceID) -> KeyRange { KeyRange(prefix: Key("ix/au/pat/\(patient)/")) }

  // MARK: Of which there is one

  /// Who has a patient's number; in the keyspace of the number's registry.
  static func claim(ofNumber code: String) -> Key { Key("un/pid/\(code)") }
  /// Which record a source means by an id of its own; in the keyspace of the record.
  static func record(of idCode: String, _ sourceCode: String) -> Key { Key("un/pid/\(idCode)/\(sourceCode)") }
  static func records(of idCode: String) -> KeyRange { KeyRange(prefix: Key("un/pid/\(idCode)/")) }
  /// Details that wait to be copied to a patient's record in another nation; see ``PendingDetails``.
  static func pendingDetails(_ patient: ResourceID, _ at: Instant, _ request: Identifier, _ content: Digest) -> Key {
    Key("un/pid/pending/\(patient)/\(at.sortText)-\(request.hex)-\(content.word0)")
  }
  static func pendingDetails(of patient: ResourceID?) -> KeyRange {
    KeyRange(prefix: Key("un/pid/pending/" + (patient.map { "\($0)/" } ?? "")))
  }
  /// The claims on patients' numbers, and the mappings of all sources' ids.
  package static let numbersAndSourceIDs = KeyRange(prefix: Key("un/pid/"))
  /// Which resource stands for a prescription; in the keyspace of its registry.
  static func claim(ofPrescription code: String) -> Key { Key("un/rx/\(code)") }
  /// Says that `owner` must not rely on a claim: it was released. In the keyspace of the owner.
  static func fence(_ claim: Key, _ owner: String) -> Key {
    Key("un/fence/\(owner)/\(String(decoding: claim.bytes, as: UTF8.self))")
  }
  /// The appointment that holds a slot.
  package static func holder(ofSlot id: ResourceID) -> Key { Key("un/slot/\(id)") }
  /// The task that a unit is on.
  static func task(ofUnit callsign: String, service: String) -> Key { Key("u/\(service)/\(callsign)") }
  static let units = KeyRange(prefix: Key("u/"))

  static func units(of service: String) -> KeyRange { KeyRange(prefix: Key("u/\(service)/")) }
  /// The open task for what an encounter needs.
  static func task(ofNeed need: String, encounter: ResourceID) -> Key { Key("ix/need/\(encounter)/\(need)") }

  // MARK: By what they are found

  /// Resources of an encounter.
  static func ofEncounter(_ encounter: ResourceID, _ type: String, _ id: ResourceID) -> Key {
    Key("ix/enc/\(encounter)/\(type)/\(id)")
  }
  /// How the keys begin of those of one type.
  static func ofEncounter(_ encounter: ResourceID, _ type: String) -> Key { Key("ix/enc/\(encounter)/\(type)/") }
  package static func ofEncounter(_ encounter: ResourceID) -> KeyRange { KeyRange(prefix: Key("ix/enc/\(encounter)/")) }
  /// What is still to be done for an encounter, and what other nations' services took over.
  static func openWork(_ encounter: ResourceID) -> Key { Key("ix/open/\(encounter)") }
  static let allOpenWork = KeyRange(prefix: Key("ix/open/"))
  /// Encounters of a patient, latest first.
  static func ofPatient(_ patient: ResourceID, _ start: Instant?, _ encounter: ResourceID) -> Key {
    Key("ix/pat/\(patient)/\(start?.reverseSortText ?? unknown)/\(encounter)")
  }
  static func ofPatient(_ patient: ResourceID) -> KeyRange { KeyRange(prefix: Key("ix/pat/\(patient)/")) }
  /// Encounters that a service has open.
  static func openEncounter(_ service: String, _ start: Instant?, _ encounter: ResourceID) -> Key {
    Key("q/enc/\(service)/\(start?.sortText ?? unknown)/\(encounter)")
  }
  static func openEncounters(_ service: String) -> KeyRange { KeyRange(prefix: Key("q/enc/\(service)/")) }
  /// Patients with a number, whether it is verified or not.
  static func patient(ofNumber code: String, _ patient: ResourceID) -> Key { Key("ix/pid/\(code)/\(patient)") }
  static func patients(ofNumber code: String) -> KeyRange { KeyRange(prefix: Key("ix/pid/\(code)/")) }
  /// Patients that agree in some demographics.
  static func patient(alike code: String, _ patient: ResourceID) -> Key { Key("ix/pd/\(code)/\(patient)") }
  static func patients(alike code: String) -> KeyRange { KeyRange(prefix: Key("ix/pd/\(code)/")) }
  /// The same by the plain spelling, where it is another. The rows look like claims: older programs report and delete
  /// index rows that they do not expect, but they accept claims.
  static func patient(alikeInPlain code: String, _ patient: ResourceID) -> Key { Key("un/pid/pd/\(code)/\(patient)") }
  static func patients(alikeInPlain code: String) -> KeyRange { KeyRange(prefix: Key("un/pid/pd/\(code)/")) }
  /// All rows that lead to patients by a number or by demographics.
  static let patientsByHashes = [KeyRange(prefix: Key("ix/pid/")), KeyRange(prefix: Key("ix/pd/"))]
  /// What a call was recognised by.
  package static func caller(_ encounter: ResourceID) -> Key { Key("rc/\(encounter)") }
  /// Calls of the last 96 h of a verified number.
  static func calls(ofNumber code: String) -> Key { Key("ix/rc/\(code)") }
  /// Calls of the last 96 h of one record.
  package static func calls(ofPatient name: String) -> Key { Key("ix/rcp/\(name)") }
  /// Calls of the last 96 h that agree in some demographics.
  static func calls(alike code: String) -> Key { Key("ix/rcd/\(code)") }

  // MARK: Queues

  /// Tasks that wait for a unit: the most urgent first, then the longest waiting.
  static func dispatch(
    _ nation: Nation, _ service: String, _ rank: Int?, _ clockStart: Instant?, _ task: ResourceID
  ) -> Key {
    Key("q/disp/\(nation)/\(service)/\(text(rank))/\(clockStart?.sortText ?? unknown)/\(task)")
  }
  static func dispatch(_ nation: Nation, _ service: String) -> KeyRange {
    KeyRange(prefix: Key("q/disp/\(nation)/\(service)/"))
  }
  /// The same by when they are to be answered.
  static func breach(_ nation: Nation, _ service: String, _ deadline: Instant, _ task: ResourceID) -> Key {
    Key("q/due/\(nation)/\(service)/\(deadline.sortText)/\(task)")
  }
  static func breaches(_ nation: Nation, _ service: String, before: Instant) -> KeyRange {
    KeyRange(
      start: Key("q/due/\(nation)/\(service)/"), end: Key("q/due/\(nation)/\(service)/\(before.sortText)/"))
  }
  /// Callbacks that wait.
  static func callback(
    _ nation: Nation, _ provider: String, _ rank: Int?, _ due: Instant?, _ task: ResourceID
  ) -> Key {
    Key("q/cas/\(nation)/\(provider)/\(text(rank))/\(due?.sortText ?? unknown)/\(task)")
  }
  private static func text(_ rank: Int?) -> String { rank.map { "\($0)" } ?? unknown }
  static func callbacks(_ nation: Nation, _ provider: String) -> KeyRange {
    KeyRange(prefix: Key("q/cas/\(nation)/\(provider)/"))
  }
  /// The queues of one kind of all services.
  static func queues(_ kind: R4.Task.Kind, _ nation: Nation) -> KeyRange {
    KeyRange(prefix: Key("q/\(kind == .dispatch ? "disp" : "cas")/\(nation)/"))
  }
  /// Messages to be sent, by when.
  static func outbox(_ channel: OutboxChannel, _ due: Instant, _ message: ResourceID) -> Key {
    Key("ob/\(channel.rawValue)/\(due.sortText)/\(message)")
  }
  static func outbox(_ channel: OutboxChannel, before: Instant) -> KeyRange {
    KeyRange(start: Key("ob/\(channel.rawValue)/"), end: Key("ob/\(channel.rawValue)/\(before.sortText)/"))
  }
  /// Slots of a healthcare service, by start.
  static func slot(_ dosService: String, _ start: Instant, _ slot: ResourceID) -> Key {
    Key("ix/slot/\(dosService)/\(start.sortText)/\(slot)")
  }
  static func slots(_ dosService: String, beginning digits: String) -> Key { Key("ix/slot/\(dosService)/\(digits)") }
  static func slots(_ dosService: String, from: Instant, before: Instant) -> KeyRange {
    KeyRange(
      start: Key("ix/slot/\(dosService)/\(from.sortText)/"), end: Key("ix/slot/\(dosService)/\(before.sortText)/"))
  }
  /// Items of a prescription.
  static func items(ofPrescription code: String) -> Key { Key("ix/rxi/\(code)") }
  /// Items for a pharmacy, latest first.
  static func item(forPharmacy ods: String, _ issued: Instant?, _ item: ResourceID) -> Key {
    Key("ix/rx/\(ods)/\(issued?.reverseSortText ?? unknown)/\(item)")
  }
  static func items(forPharmacy ods: String) -> KeyRange { KeyRange(prefix: Key("ix/rx/\(ods)/")) }
}

extension Key {
  /// Whether it is of a row by the plain spelling. Older programs neither write nor delete these.
  var isOfPlainSpelling: Bool { bytes.starts(with: "un/pid/pd/".utf8) }
  var isOfHistory: Bool { bytes.starts(with: "h/".utf8) || bytes.starts(with: "hv/".utf8) }

  /// Whether it is a task's place in a queue. Each version of the task writes it, so that feeds report the change.
  var isOfQueue: Bool { bytes.starts(with: "q/disp/".utf8) || bytes.starts(with: "q/cas/".utf8) }

  /// Whether the row leads from a patient or a Binary to a resource. Programs before 0.3.0 do not know these rows.
  package var isFiling: Bool { bytes.starts(with: Keys.filings.utf8) }
  /// The same from a patient alone. A resource that is found through its encounter needs no such row.
  package var isPatientFiling: Bool { isFiling && bytes.dropFirst(Keys.filings.utf8.count).first != UInt8(ascii: "@") }
}
