/// How much more one transaction may delete.
///
/// Deleted bytes are overwritten through the WAL. Without a limit on them, freeing space would need as much free space.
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
