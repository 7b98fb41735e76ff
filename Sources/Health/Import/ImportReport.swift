public import QuartetBase

/// The counts, rejections and warnings of an import.
public struct ImportReport: Sendable {
  public internal(set) var stored = 0
  public internal(set) var refused = 0
  public internal(set) var warnings = 0
  /// The number of patients who were matched to another source's record. References to them resolve to that record.
  public internal(set) var linked = 0
  /// Lines and entries that were read.
  public internal(set) var read = 0
  /// The number of skipped OperationOutcome entries in search bundles. They describe the search, and are not data.
  public internal(set) var skipped = 0
  /// The counts carried over from an interrupted run that this one resumed.
  public internal(set) var storedBefore = 0
  public internal(set) var refusedBefore = 0
  public private(set) var byType: [String: Int] = [:]
  public private(set) var byNation: [Nation: Int] = [:]
  public private(set) var refusals: [ImportRefusal] = []
  public private(set) var warned: [ImportRefusal] = []

  /// The maximum number of listed refusals, and of listed warnings. Further ones are only counted.
  public static let listedMax = 1_000

  public var isAllIn: Bool { refused + refusedBefore == 0 }

  mutating func store(_ type: String, at nation: Nation?) {
    stored += 1
    byType[type, default: 0] += 1
    if let nation { byNation[nation, default: 0] += 1 }
  }

  /// - Parameter isAlwaysListed: lists the refusal even if the list is full. Use it when the rest of a file is skipped,
  ///   which the counts do not show.
  mutating func refuse(_ refusal: ImportRefusal, isAlwaysListed: Bool = false) {
    refused += 1
    if isAlwaysListed, refusals.count == Self.listedMax { refusals.removeLast() }
    if refusals.count < Self.listedMax { refusals.append(refusal) }
  }

  /// Adds to the count of rejections without listing them. Use it when one listed rejection summarises several.
  mutating func refuse(unlisted count: Int) { refused += count }

  mutating func warn(_ warning: ImportRefusal) {
    warnings += warning.issues.count
    if warned.count < Self.listedMax { warned.append(warning) }
  }
}
