import QuartetBase
import QuartetSQLite

/// Checks the page structure of a closed database in one sequential pass (sqlite.org/fileformat.html).
///
/// SQLite's `quick_check` reads a file twice, once backwards a page at a time, and reports no progress. This check only
/// decides whether that is necessary, so it cannot reject a sound file.
///
/// The pointer map records each page's role and parent. The checksums of its entries are added to `balance`, and those
/// of the pointers that pages really hold are subtracted. Zero means that each page is referenced exactly once.
struct PageStructureCheck {
  private enum Role: Int {
    case root = 1
    case free
    case firstOverflow
    case laterOverflow
    case child
  }

  private static let mapEntryBytes: Int = 5
  private static let pagesPerMap: Int = BTreePage.usableBytes / mapEntryBytes + 1

  private let checksSeals: Bool
  private var isWellFormed: Bool = true
  private var balance: UInt64 = 0
  private var missingOverflowPages: Int = 0
  private var pageCount: Int = 0
  private var pointerMap: [UInt8] = []

  init(checksSeals: Bool) { self.checksSeals = checksSeals }

  /// Takes the next whole pages of the file.
  mutating func add(_ bytes: [UInt8]) {
    bytes.withUnsafeBytes { bytes in
      for end in stride(from: PageSeal.pageBytes, through: bytes.count, by: PageSeal.pageBytes) where isWellFormed {
        pageCount += 1
        isWellFormed = add(UnsafeRawBufferPointer(rebasing: bytes[end - PageSeal.pageBytes..<end]), number: pageCount)
      }
    }
  }

  /// Reads the list of free pages, and returns whether the file is sound.
  /// - Parameter roots: the root pages that the schema lists.
  mutating func finish(_ file: any File, roots: [Int]) throws(StorageError) -> Bool {
    let header: [UInt8] = try file.bytes(at: 0, count: BTreePage.fileHeaderBytes)
    guard isWellFormed, header.bigEndian(at: 20, count: 1) == PageSeal.bytes, header.bigEndian(at: 28) == pageCount,
      header.bigEndian(at: 52) == roots.max()
    else { return false }
    for root in roots { balance &-= checksum(root, .root, parent: 0) }

    var trunk: Int = header.bigEndian(at: 32)
    var freePagesLeft: Int = header.bigEndian(at: 36)
    while trunk != 0, (1..<pageCount).contains(freePagesLeft) {
      let page: [UInt8] = try file.bytes(at: Int64((trunk - 1) * PageSeal.pageBytes), count: BTreePage.usableBytes)
      let leaves: Int = page.bigEndian(at: 4)
      guard 8 + 4 * leaves <= page.count else { return false }
      balance &-= checksum(trunk, .free, parent: 0)
      for leaf in 0..<leaves { balance &-= checksum(page.bigEndian(at: 8 + 4 * leaf), .free, parent: 0) }
      freePagesLeft -= 1 + leaves
      trunk = page.bigEndian(at: 0)
    }
    return trunk == 0 && freePagesLeft == 0 && missingOverflowPages == 0 && balance == 0
  }

  private mutating func add(_ page: UnsafeRawBufferPointer, number: Int) -> Bool {
    if number == IdlePages.lockPage { return true }
    if checksSeals, PageSeal(of: page, number: UInt32(clamping: number)) == nil { return false }
    if number == 1 { return addTreePage(page, number: number) }
    let place: Int = (number - 2) % Self.pagesPerMap
    if place == 0 {
      pointerMap = Array(page)
      return true
    }

    let entry: Int = (place - 1) * Self.mapEntryBytes
    guard let role = Role(rawValue: Int(pointerMap[entry])) else { return false }
    balance &+= checksum(number, role, parent: pointerMap.bigEndian(at: entry + 1))
    switch role {
    case .root, .child: return addTreePage(page, number: number)
    case .firstOverflow, .laterOverflow:
      missingOverflowPages -= 1
      let next: Int = page.bigEndian(at: 0)
      if next != 0 { balance &-= checksum(next, .laterOverflow, parent: number) }
      return true
    case .free: return true
    }
  }

  private mutating func addTreePage(_ bytes: UnsafeRawBufferPointer, number: Int) -> Bool {
    guard let page = BTreePage(bytes, isFirst: number == 1) else { return false }
    for child in page.children { balance &-= checksum(child, .child, parent: number) }
    for chain in page.overflowChains {
      balance &-= checksum(chain.first, .firstOverflow, parent: number)
      missingOverflowPages += chain.length
    }
    return true
  }

  private func checksum(_ page: Int, _ role: Role, parent: Int) -> UInt64 {
    var checksum = Checksum(seed: UInt64(role.rawValue))
    checksum.update(UInt64(truncatingIfNeeded: page))
    checksum.update(UInt64(parent))
    return checksum.value
  }
}
