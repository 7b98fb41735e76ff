import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetJSON

/// A position in an input.
public struct ImportPlace: Hashable, Sendable, CustomStringConvertible {
  /// The input's name.
  public var source: String
  /// From 1.
  public var line: Int
  /// Of a resource in a bundle: `entry[3]`; else empty.
  public var entry: String

  public var description: String { "\(source):\(line): \(entry.isEmpty ? "" : "\(entry): ")" }

  /// For use within a sentence.
  var short: String { "\(source):\(line)\(entry.isEmpty ? "" : " \(entry)")" }
}

/// A resource on its way into the store.
struct ImportItem: Sendable {
  var place: ImportPlace
  var order: Int
  /// Its number in the order in which resources are stored.
  var position: Int
  /// Its index in the ``Catalogue``.
  var node: Int
  var type: String
  /// The record to write, with its home.
  var record: ResourceID
  /// The resource as it will be stored; nil if only ``link`` is written.
  var json: JSONValue?
  /// Bytes of ``json``, compact, and their digest.
  var bytes: Int
  var digest: Digest
  /// The id that the source uses for the record.
  var link: SourceLink?
  /// Create it only if it does not exist (`ifNoneExist`): an existing one is no fault.
  var isConditional: Bool
  /// What it says of a patient whose record came from another source.
  var addition: PatientAddition?

  var reference: String { "\(type)/\(record)" }

  /// Rows that storing it reads or writes, about: a transaction takes ``QuartetBase/Limits/transactionOperationsMax``.
  var cost: Int {
    let linking = link == nil ? 0 : 2
    guard json != nil else { return linking + (addition == nil ? 0 : 2) }
    switch type {
    case "Patient": return 9 + linking
    case "Encounter", "Task", "MedicationRequest", "Appointment", "Slot": return 5 + linking
    default: return 4 + linking
    }
  }
}

/// Why something was not taken.
public struct ImportRefusal: Hashable, Sendable {
  public var place: ImportPlace
  /// Counts what is read of a source, as ``ImportReport`` lists it.
  public var order: Int
  public var issues: [Issue]

  public struct Issue: Hashable, Sendable {
    /// A name for programs.
    public var code: String
    /// As `Appointment.participant[0].status`; empty when it is about the whole.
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
        Issue(code: "partial", path: "", reason: "as the body of a PATCH it may be right, but it is no whole resource"))
    }
  }

  /// Whether the resource belongs to another version of FHIR.
  var isOfAnotherVersion: Bool { ["stu3", "r5"].contains(issues.first?.code) }

  /// For people, one for each issue.
  public var lines: [String] {
    issues.map { "\(place)\($0.path.isEmpty ? "" : "\($0.path): ")\($0.reason)" }
  }
}
