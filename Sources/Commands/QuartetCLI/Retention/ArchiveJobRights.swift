import QuartetEncounters
import QuartetRights

extension Right {
  /// The permissions that `quartet archive run` and `recall` need. They do not allow deleting patients, allergies or
  /// flags, or compacting the history.
  static let archiveJob: [Right] = {
    let types: [String] = ArchivableResources.types.union([R4.Encounter.type]).sorted()
    let resources: [String] = ["r", "v", "h", "hv"].flatMap { kind in types.map { "\(kind)/\($0)/" } }
    let indexes: [String] = ["au", "enc", "open", "pat", "rc", "rcd", "rcp", "rx", "rxi", "slot"].map { "ix/\($0)/" }
    let markers: [String] = ["archived", "archiving", "dispensed", "of", "slots", "writers"].map { "quartet/\($0)/" }
    let deletable: [String] = resources + indexes + markers + ["quartet-retention/", "rq/", "rc/", "un/slot/"]
    return [Right(.read, ""), Right(.write, "quartet/indexed/archive"), Right(.write, "un/rx/")]
      + deletable.map { Right(.delete, $0) }
  }()
}
