import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("A running desk takes up a changed key file")
struct ChangedKeyFileTests {
  private let ward: Ward = Ward()
  private let timeout: Interval = .seconds(60)

  private var keyIDs: Set<UInt32> {
    Set(ward.keyspaces.flatMap(\.rows).filter { RowCipher.covers($0.key) }.compactMap(\.value?.keyID))
  }

  @Test("It works through the first encryption and a rotation, and writes only the current form")
  func rotation() async throws {
    let desk = ward.desk(try .numbered(clear: true))
    // Keep one keyspace handle across the key changes, as a running feed does.
    let held = desk.store(of: .england)
    try await ward.incident(at: desk)
    for (both, last) in [(try IndexKeys.numbered(1, clear: true), 1), (try .numbered(1, 2), 2)] as [(IndexKeys, UInt8)]
    {
      let before = keyIDs
      try desk.context.addKeys(of: both)
      try await ward.incident(at: desk)
      #expect(keyIDs == before)
      _ = try await ward.desk(both).context.allowingEachRead(timeout).encrypt()
      try await ward.incident(at: desk)
      try desk.context.addKeys(of: try .numbered(last))
      try await held.put(Keys.knownQueue("RX7"), [])
      try await ward.incident(at: desk)
      #expect(keyIDs == [try #require(both.data.newestKeyID)])
    }
    #expect(try await desk.dispatchQueue(of: Ward.ambulance).count == 7)
  }

  @Test("A key that is removed too early still reads its rows")
  func removedKey() async throws {
    let desk = ward.desk(try .numbered(1))
    try await ward.incident(at: desk)
    #expect(try desk.context.addKeys(of: try .numbered(1, 2)))
    #expect(try !desk.context.addKeys(of: try .numbered(2)))
    #expect(try await desk.dispatchQueue(of: Ward.ambulance).count == 1)
  }

  @Test("It keeps its keys if the new ones lack the key in use, or have other index keys")
  func misfits() async throws {
    let desk = ward.desk(try .numbered(1))
    try await ward.incident(at: desk)
    let others = IndexKeys(nations: [[1], [2], [3], [4]], demographics: [5], data: desk.context.secrets.data)
    for (keys, reason) in [(try IndexKeys.numbered(2), "lacks the data key"), (others, "has different index keys")] {
      let error = #expect(throws: KeyFileError.self) { try desk.context.addKeys(of: keys) }
      #expect(error?.description.hasPrefix(reason) == true)
      try await ward.incident(at: desk)
    }
  }
}
