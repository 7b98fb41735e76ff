import Testing

@testable import QuartetSQLite

@Suite("The checksums that a node remembers")
struct PageChecksumCacheTests {
  @Test("Reading a file of 300 GB takes bounded memory, and a lost write is still detected afterwards")
  func bounded() {
    var cache = PageChecksumCache()
    cache.recordWrite(of: 70_000_002, checksum: 9)
    let pages = stride(from: UInt32(1), to: 75_000_000, by: 125)
    let accepted = pages.count { cache.acceptsRead(of: $0, checksum: UInt64($0)) }
    #expect(accepted == 600_000 && cache.slotCount == PageChecksumCache.capacity)
    let verdicts = [8, 9].map { cache.acceptsRead(of: 70_000_002, checksum: $0) }
    #expect(verdicts == [false, true])

    cache.truncate(toPages: 70_000_001)
    let afterTruncation = [1, 70_000_002].map { cache.acceptsRead(of: $0, checksum: 8) }
    #expect(afterTruncation == [false, true])
  }
}
