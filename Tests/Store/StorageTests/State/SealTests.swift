import QuartetBase
import QuartetModel
import Testing

@testable import QuartetStorage

@Suite struct SealTests {
  @Test("Seals are those that stand in the files of every node")
  func golden() {
    let row = StateRow(
      revision: Revision(9), ordinal: 1, key: Key([1, 2, 3]), value: Value([UInt8](0..<77)), createRevision: Revision(4),
      version: 2)
    var deletion = row
    deletion.value = nil
    #expect(row.seal(with: nil).rawValue == -5_880_062_206_981_097_033)
    #expect(deletion.seal(with: nil).rawValue == -1_364_476_185_213_389)
    #expect(Seal(.meta, 1, content: [2, 3]).rawValue == -1_348_601_638_165_541_884)
  }

  @Test("Every column of a row counts, and so does the table")
  func columns() {
    let row = StateRow(
      revision: Revision(9), ordinal: 1, key: Key([1, 2, 3]), value: Value([4, 5]), createRevision: Revision(4), version: 2)
    var others = [StateRow](repeating: row, count: 8)
    others[0].revision = Revision(10)
    others[1].ordinal = 2
    others[2].key = Key([1, 2])
    others[3].value = Value([4])
    others[4].value?.digest = .zero
    others[5].value?.keyID = 1
    others[6].createRevision = Revision(5)
    others[7].version = 3
    let stamps: [StampTable.Packed?] = [
      nil, .init(.zero, number: 0), .init(.zero, number: 1), .init(WallTime(milliseconds: 1), number: 0),
    ]
    let seals = others.map { $0.seal(with: nil) } + stamps.map(row.seal)
    #expect(Set(seals).count == seals.count)
    #expect(Seal(.session, 1, content: [2]) != Seal(.meta, 1, content: [2]))
    #expect(Seal(.request, 1, 2, 3, content: []) != Seal(.request, 1, 3, 2, content: []))
  }
}
