/// Where a WAL's transactions lie (sqlite.org/fileformat.html, "The Write-Ahead Log"): which of its bytes can go bad
/// without looking like a torn end.
///
/// A process cannot tell the loss of its very last transaction from one that was never written whole; nothing but
/// another node knows better. A fault there would be a disk that lies about its syncs, which no store survives.
struct WALLayout {
  private static let headerBytes = 32
  private static let frameBytes = 24 + 4_096
  /// What our VFS tells SQLite.
  private static let sectorBytes = 4_096

  /// Bytes before the last transaction of the WAL's present life.
  let settledBytes: Int

  /// - Parameter frames: the first so many are whole.
  init(_ bytes: [UInt8], frames: Int) {
    var settled = 0
    var start = Self.headerBytes
    var place = Self.headerBytes
    // A transaction that does not end with a sector is filled up with a repetition of its last frame, whose end is not
    // synced: when the power takes that, the repetition vouches for nothing (profile disk, seed 6301015).
    var mayBeFilled = false
    let salts = bytes.count >= Self.headerBytes ? Array(bytes[16..<24]) : []
    let end = min(bytes.count, Self.headerBytes + frames * Self.frameBytes)
    while place + Self.frameBytes <= end, Array(bytes[place + 8..<place + 16]) == salts {
      let isCommit = bytes[place + 4..<place + 8].contains { $0 != 0 }
      let isFill = mayBeFilled && bytes[place..<place + 8] == bytes[place - Self.frameBytes..<place - Self.frameBytes + 8]
      place += Self.frameBytes
      mayBeFilled = isCommit && !isFill && place % Self.sectorBytes != 0
      guard isCommit else { continue }
      if !isFill { settled = start }
      start = place
    }
    settledBytes = settled > Self.headerBytes ? settled : 0
  }
}
