public import QuartetBase

/// What an import has done.
public struct ImportReport: Sendable {
  public internal(set) var stored = 0
  public internal(set) var refused = 0
  public internal(set) var warnings = 0
  /// Patients whose record came from another source. Resources that refer to them belong to that record.
  public internal(set) var linked = 0
  /// Lines and entries that were read.
  public internal(set) var read = 0
  /// OperationOutcomes of a search, which say something about the search.
  public internal(set) var skipped = 0
  /// Of an earlier run that was broken off and went on here.
  public internal(set) var storedBefore = 0
  public internal(set) var refusedBefore = 0
  public private(set) var byType: [String: Int] = [:]
  public private(set) var byNation: [Nation: Int] = [:]
  public private(set) var refusals: [ImportRefusal] = []
  public private(set) var warned: [ImportRefusal] = []

  /// Of each kind no more are kept to be listed; all are counted.
  public static let listedMax = 1_000

  public var isAllIn: Bool { refused + refusedBefore == 0 }

  mutating func store(_ type: String, at nation: Nation?) {
    stored += 1
    byType[type, default: 0] += 1
    if let nation { byNation[nation, default: 0] += 1 }
  }

  /// - Parameter isAlwaysListed: for a refusal that says that more was left out than is counted.
  mutating func refuse(_ refusal: ImportRefusal, isAlwaysListed: Bool = false) {
    refused += 1
    if isAlwaysListed, refusals.count == Self.listedMax { refusals.removeLast() }
    if refusals.count < Self.listedMax { refusals.append(refusal) }
  }

  /// Counts refusals that are not listed, because a listed one mentions them.
  mutating func refuse(unlisted count: Int) { refused += count }

  mutating func warn(unlisted count: Int) { warnings += count }

  mutating func warn(_ warning: ImportRefusal) {
    warnings += warning.issues.count
    if warned.count < Self.listedMax { warned.append(warning) }
  }
}
