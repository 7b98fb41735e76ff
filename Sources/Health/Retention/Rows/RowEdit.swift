import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Thrown when a row has changed since the job read it, which invalidates the job's planned edits.
struct ConcurrentChangeError: Error {}

/// An edit that is evaluated against the rows' current values. Edits are idempotent, so an interrupted job can repeat
/// them.
enum RowEdit: Sendable {
  case set(RowAddress, [UInt8]?)
  /// Sets the row to `new`. Throws ``ConcurrentChangeError`` if its value is neither `old` nor `new`.
  case replace(RowAddress, old: [UInt8]?, new: [UInt8]?)
  /// Sets the row to `new` if its value is `old`, and otherwise does nothing.
  case replaceIfUnchanged(RowAddress, old: [UInt8]?, new: [UInt8]?)
  case removeEntry(IndexEntry, of: ResourceAddress)
  case addEntry(IndexEntry, of: ResourceAddress)
  /// Changes the owner in the row that reserves a prescription number. `call` is stored in the row too: it is the
  /// archived call that contains the prescription, or nil to clear that field.
  case reassignClaim(RowAddress, from: String, to: String, call: ResourceID?)
  case request(RequestRecordEdit)

  /// All rows that the edit reads or writes. There is at least one, and all are in the same nation.
  var rows: [RowAddress] {
    switch self {
    case .set(let row, _), .replace(let row, _, _), .replaceIfUnchanged(let row, _, _),
      .reassignClaim(let row, _, _, _):
      [row]
    case .removeEntry(let entry, let owner), .addEntry(let entry, let owner): [RowAddress(owner.nation, entry.key)]
    case .request(let edit): edit.rows
    }
  }

  func apply(to set: inout RowSet) throws(ConcurrentChangeError) {
    switch self {
    case .set(let row, let value): set[row] = value
    case .replace(let row, let old, let new):
      guard set[row] == old || set[row] == new else { throw ConcurrentChangeError() }
      set[row] = new
    case .replaceIfUnchanged(let row, let old, let new): if set[row] == old { set[row] = new }
    case .removeEntry(let entry, let owner): Self.remove(entry, of: owner, from: &set[rows[0]])
    case .addEntry(let entry, let owner): Self.add(entry, of: owner, to: &set[rows[0]])
    case .reassignClaim(let row, let old, let new, let call):
      guard var claim = set.json(row), claim["owner"]?.string == old else { return }
      claim.setMember("owner", to: .string(new))
      claim.setMember("encounter", to: call.map { .string($0.text) })
      set[row] = claim.serialized()
    case .request(let edit): edit.apply(to: &set)
    }
  }

  private static func remove(_ entry: IndexEntry, of owner: ResourceAddress, from value: inout [UInt8]?) {
    switch entry.place {
    case .own: value = nil
    case .exclusive: if value == Array(owner.description.utf8) { value = nil }
    case .shared(let item, _):
      guard var row = value.flatMap({ SharedRow($0) }) else { return }
      row.remove(item.id)
      value = row.bytes
    case .claim: break
    }
  }

  private static func add(_ entry: IndexEntry, of owner: ResourceAddress, to value: inout [UInt8]?) {
    switch entry.place {
    case .own(let json): value = json.serialized()
    case .exclusive: value = value ?? Array(owner.description.utf8)
    case .shared(let item, let kind):
      var row: SharedRow = value.flatMap { SharedRow($0) } ?? SharedRow()
      row.set(item, kind)
      value = row.bytes
    case .claim: break
    }
  }
}

/// Edits of one nation that go into one transaction.
struct EditBatch: Sendable {
  /// The maximum number of rows in a batch. This leaves room in the transaction for two more comparisons, which check
  /// the job's fencing token and the key fingerprint.
  static let rowsMax: Int = Limits.transactionOperationsMax - 2
  private static let bytesMax: Int = Limits.transactionBytesMax / 2

  private(set) var edits: [RowEdit]
  private(set) var rows: Set<RowAddress>
  private var byteCount: Int = 0

  init(_ edits: [RowEdit]) {
    self.edits = edits
    rows = Set(edits.flatMap(\.rows))
    for edit in edits {
      switch edit {
      case .set(_, let new), .replace(_, _, let new), .replaceIfUnchanged(_, _, let new): byteCount += new?.count ?? 0
      case .removeEntry, .addEntry, .reassignClaim, .request: break
      }
    }
  }

  var nation: Nation? { rows.first?.nation }

  /// Packs consecutive groups of edits into batches. A group is split only if it has too many rows for one transaction.
  static func packing(_ groups: [[RowEdit]]) -> [EditBatch] {
    var batches: [EditBatch] = []
    for group in groups.map(EditBatch.init) where !group.edits.isEmpty {
      for part in group.rows.count > rowsMax ? group.edits.map({ EditBatch([$0]) }) : [group] {
        if batches.isEmpty || !batches[batches.count - 1].take(part) { batches.append(part) }
      }
    }
    return batches
  }

  private mutating func take(_ other: EditBatch) -> Bool {
    guard nation == other.nation, byteCount + other.byteCount <= Self.bytesMax,
      rows.count + other.rows.count(where: { !rows.contains($0) }) <= Self.rowsMax
    else { return false }
    edits += other.edits
    rows.formUnion(other.rows)
    byteCount += other.byteCount
    return true
  }
}
