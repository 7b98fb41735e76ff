import QuartetBase

/// The result of applying the checker's rules to one row.
struct RowCheckResult {
  var faults: [CheckFault] = []
  /// Index rows that disagree with the stored resources.
  var rows: [IndexRowMismatch] = []
  /// Mismatches in the newer indexes: resources by patient, and patients by unaccented name. These do not count as
  /// faults, because resources stored by earlier releases lack those indexes.
  var plainRows: [IndexRowMismatch] = []
  /// Slots that are busy without an appointment, keyed by the index row that should name the appointment.
  var idle: [Key: CheckFault] = [:]
  var unfinished: [Unfinished] = []
  /// Patient or prescription numbers that are reserved for a resource that does not exist, with the time of each
  /// reservation.
  var unclaimed: [(at: Instant, fault: CheckFault)] = []
  /// The keys of the repeat caller index rows that an index rebuild should refill. A row holds a limited number of
  /// calls, and evicts old ones. It is listed here if it has room again for a call that it evicted, which is not a
  /// fault.
  var forgetful: Set<Key> = []
  /// Patient or prescription numbers that a resource uses, but that are not reserved for it.
  var claims: [MissingNumberReservation] = []
  /// The time of the request, if the row is a request record.
  var at: Instant?
  var resources = 0
  var versions = 0
  var requests = 0

  /// A patient or prescription number that should be reserved for the resource `owner`, but is not.
  struct MissingNumberReservation: Hashable {
    var registry: Nation
    var key: Key
    var owner: String
    /// True if the number is not reserved for any resource.
    var isFree: Bool
  }

  var isClean: Bool { faults.isEmpty && rows.isEmpty && idle.isEmpty && unclaimed.isEmpty && unfinished.isEmpty }

  /// Returns the findings of a second check of the same row, keeping only the faults that both checks found.
  func confirmed(by other: RowCheckResult) -> RowCheckResult {
    var both = other
    both.faults = other.faults.filter { faults.contains($0) }
    both.rows = other.rows.filter { rows.contains($0) }
    both.idle = other.idle.filter { idle[$0.key] != nil }
    return both
  }
}

/// An index row that disagrees with the stored resources. The checks of several resources may report the same row.
struct IndexRowMismatch: Hashable {
  var key: Key
  var rule: Int
  var message: String
  /// The resources from which the row is derived.
  var about: Set<String>
  /// For a row that allows a single holder, such as a slot's booking: all resources that claim it.
  var holders: Set<String> = []
  /// True if the row appears to be orphaned. `add` clears this when a resource turns out to need the row.
  var isUnwanted = false

  mutating func add(_ other: IndexRowMismatch) {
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
    let fault = CheckFault(
      rule: rule, nation: nation,
      "\(names.count) resources conflict: they use the same unit or slot, or are tasks for the same need of one call",
      about: names)
    guard let slot = Keys.slot(ofHolder: key) else { return [fault] }
    let booked = CheckFault(
      rule: 2, nation: nation, "booked \(names.count) times", about: ["\(R4.Slot.type)/\(slot)"] + names)
    return [fault, booked]
  }
}
