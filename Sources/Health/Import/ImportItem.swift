import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetJSON

/// A position in an input.
public struct ImportPlace: Hashable, Sendable, CustomStringConvertible {
  /// The input's name.
  public var source: String
  /// The line number, starting at 1.
  public var line: Int
  /// The bundle entry, such as `entry[3]`. Empty outside a bundle.
  public var entry: String

  public var description: String { "\(source):\(line): \(entry.isEmpty ? "" : "\(entry): ")" }

  /// The position without the trailing colon, for use within a sentence.
  var short: String { "\(source):\(line)\(entry.isEmpty ? "" : " \(entry)")" }
}

/// A resource that is ready to be written to the cluster.
struct ImportItem: Sendable {
  var place: ImportPlace
  var order: Int
  /// The item's sequence number in the order of writing.
  var position: Int
  /// The item's index in the ``ImportCatalogue``.
  var node: Int
  var type: String
  /// The id to store the resource under, including its home nation.
  var record: ResourceID
  /// The resource as it will be stored; nil if only ``link`` is written.
  var json: JSONValue?
  /// The size and digest of the resource as compact JSON.
  var bytes: Int
  var digest: Digest
  /// The mapping to store from the source's id to ``record``, if one is needed.
  var link: SourceLink?
  /// True for a conditional create (`ifNoneExist`), for which an existing resource is not an error.
  var isConditional: Bool
  /// True for `"ifNoneMatch": "*"`. If the id has other content, it was reused, and may be another patient's.
  var isCreateOnly: Bool = false
  /// For a patient who was matched to another source's record: the details to add to that record.
  var addition: AdditionalPatientDetails?
  /// The number of identifiers that are indexed for a sender.
  var identifierCount: Int = 0

  var reference: String { "\(type)/\(record)" }

  /// An estimate of the rows that storing this item reads or writes. It keeps a batch within
  /// ``QuartetBase/Limits/transactionOperationsMax``.
  var cost: Int {
    let linking = (link == nil ? 0 : 2) + identifierCount
    guard json != nil else { return linking + (addition == nil ? 0 : 2) }
    switch type {
    case "Patient": return 9 + linking
    case "Encounter", "Task", "MedicationRequest", "Appointment", "Slot": return 5 + linking
    default: return 4 + linking
    }
  }
}

/// The reasons for rejecting a resource or a file, with its position. Warnings use this type too.
public struct ImportRefusal: Hashable, Sendable {
  public var place: ImportPlace
  /// The sequence number of the line or bundle entry within its input, for ordering the report.
  public var order: Int
  public var issues: [Issue]

  public struct Issue: Hashable, Sendable {
    /// A machine-readable error code.
    public var code: String
    /// The element at fault, such as `Appointment.participant[0].status`. Empty if the issue concerns the whole
    /// resource.
    public var path: String
    public var reason: String
  }

  init(_ place: ImportPlace, _ order: Int, _ code: String, _ reason: String, path: String = "") {
    self.place = place
    self.order = order
    issues = [Issue(code: code, path: path, reason: reason)]
  }

  init(_ place: ImportPlace, _ order: Int, _ issues: [Issue]) {
    self.place = place
    self.order = order
    self.issues = issues
  }

  init(_ place: ImportPlace, _ order: Int, _ found: [ValidationIssue], looksPartial: Bool = false) {
    self.place = place
    self.order = order
    issues = found.map { Issue(code: $0.code, path: $0.path, reason: $0.reason) }
    if looksPartial {
      issues.append(
        Issue(code: "partial", path: "", reason: "this may be the body of a PATCH, but a complete resource is required")
      )
    }
  }

  /// Whether the resource belongs to another version of FHIR.
  var isOfAnotherVersion: Bool { ["stu3", "r5"].contains(issues.first?.code) }

  /// One human-readable line for each issue.
  public var lines: [String] {
    issues.map { "\(place)\($0.path.isEmpty ? "" : "\($0.path): ")\($0.reason)" }
  }
}
