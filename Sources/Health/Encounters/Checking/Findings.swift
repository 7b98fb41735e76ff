import QuartetBase

/// What the rules say of one row.
struct Findings {
  var faults: [CheckFault] = []
  /// Rows of indexes that are not what the resources say.
  var rows: [RowFault] = []
  /// The same of filing rows and rows by the plain spelling. Older programs neither write nor delete these: that is no fault.
  var plainRows: [RowFault] = []
  /// Slots that are busy with nobody in them, by the key of the row that names who is.
  var idle: [Key: CheckFault] = [:]
  var unfinished: [Unfinished] = []
  /// A number that is registered for a resource that is not there: since when.
  var unclaimed: [(at: Instant, fault: CheckFault)] = []
  /// Rows of calls that have forgotten more than they had to. That is no fault.
  var forgetful: Set<Key> = []
  /// Numbers that a resource has and that are not registered for it.
  var claims: [Claim] = []
  /// Of a request.
  var at: Instant?
  var resources = 0
  var versions = 0
  var requests = 0

  struct Claim: Hashable {
    var registry: Nation
    var key: Key
    var owner: String
    /// Whether they are registered for nobody.
    var isFree: Bool
  }

  var isClean: Bool { faults.isEmpty && rows.isEmpty && idle.isEmpty && unclaimed.isEmpty && unfinished.isEmpty }

  /// Without what another look at the same row did not find.
  func confirmed(by other: Findings) -> Findings {
    var both = other
    both.faults = other.faults.filter { faults.contains($0) }
    both.rows = other.rows.filter { rows.contains($0) }
    both.idle = other.idle.filter { idle[$0.key] != nil }
    return both
  }
}

/// A row of an index that is not what the resources say. Several resources may find the same row wrong.
struct RowFault: Hashable {
  var key: Key
  var rule: Int
  var message: String
  /// Resources that the row is made of.
  var about: Set<String>
  /// Of a row that names one holder: all that should be named.
  var holders: Set<String> = []
  /// Whether no resource has such a row. A resource that does knows better.
  var isUnwanted = false

  mutating func add(_ other: RowFault) {
    if isUnwanted, !other.isUnwanted {
      (message, rule, isUnwanted) = (other.message, other.rule, false)
      about = []
    }
    if isUnwanted || !other.isUnwanted { about.formUnion(other.about) }
    holders.formUnion(other.holders)
  }

  func faults(in nation: Nation) -> [CheckFault] {
    guard holders.count > 1 else { return [CheckFault(rule: rule, nation: nation, message, about: about.sorted())] }
    let names = holders.sorted()
    let fault = CheckFault(rule: rule, nation: nation, "\(names.count) resources hold what only one can", about: names)
    guard let slot = Keys.slot(ofHolder: key) else { return [fault] }
    let booked = CheckFault(
      rule: 2, nation: nation, "booked \(names.count) times", about: ["\(R4.Slot.type)/\(slot)"] + names)
    return [fault, booked]
  }
}
