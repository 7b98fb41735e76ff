/// The number of rows and bytes that a clean-up transaction may still delete.
///
/// SQLite overwrites deleted data, and those writes go through the WAL. Without a limit, deleting data would need as
/// much free disk space as it releases.
struct SweepBudget {
  static let sliceBytes: Int = 1 << 20

  var rows: Int
  var bytes: Int = sliceBytes

  var isSpent: Bool { rows <= 0 || bytes <= 0 }

  mutating func spend(rowOf size: Int) {
    rows -= 1
    bytes -= size
  }
}
