package import QuartetBase

/// The certificates that a node has seen since its start.
package struct CertificateReport: Hashable, Sendable {
  /// One certificate of a chain.
  package struct Part: Hashable, Sendable {
    package var keyHash: Digest
    package var from: WallTime
    package var until: WallTime
    package var isRevoked: Bool

    package init(keyHash: Digest, from: WallTime, until: WallTime, isRevoked: Bool) {
      self.keyHash = keyHash
      self.from = from
      self.until = until
      self.isRevoked = isRevoked
    }
  }

  /// A node, service or person, with the certificate chain that it presented in its last handshake.
  package struct Holder: Hashable, Sendable {
    /// The holder's principal name.
    package var name: String
    /// The certificate, its authorities and the root. It is never empty.
    package var chain: [Part]
    package var lastSeen: WallTime
    /// Whether the certificate has expired and its holder has been absent for so long that expiry warnings have
    /// stopped.
    package var isGone: Bool

    package init(name: String, chain: [Part], lastSeen: WallTime, isGone: Bool) {
      self.name = name
      self.chain = chain
      self.lastSeen = lastSeen
      self.isGone = isGone
    }
  }

  package var holders: [Holder]
  /// The name prefixes under which the node has seen more certificate holders than it can track. For names with these
  /// prefixes, `holders` is incomplete.
  package var overflowed: [String]

  fileprivate static let holdersMax: Int = 1 << 20
  fileprivate static let chainMax: Int = 8
  /// The largest encodable time, in milliseconds. It is beyond the year 9999, the last that a certificate can specify.
  fileprivate static let timeMax: Int = 1 << 48

  package init(holders: [Holder], overflowed: [String] = []) {
    self.holders = holders
    self.overflowed = overflowed
  }
}

/// Wire format: a list of holders, then a list of overflowed prefixes.
extension CertificateReport: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.list(holders)
    writer.names(overflowed)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    holders = try reader.list("certificates' holders", limit: Self.holdersMax, each: 17)
    overflowed = []
    for _ in 0..<(try reader.count("certificates' prefixes", limit: Self.holdersMax, each: 4)) {
      overflowed.append(try reader.prose("certificates' prefix"))
    }
  }
}

/// Wire format (sizes in bytes): name, list of certificates, `lastSeen` (8), `isGone` (1).
extension CertificateReport.Holder: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.prose(name)
    writer.list(chain)
    writer.date(lastSeen)
    writer.bool(isGone)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    name = try reader.prose("holder's name")
    chain = try reader.list("holder's chain", limit: CertificateReport.chainMax, each: 49)
    guard !chain.isEmpty else { throw .invalid(field: "holder's chain") }
    lastSeen = try reader.date("holder's last visit")
    isGone = try reader.bool("whether the holder is gone")
  }
}

/// Wire format (sizes in bytes): key hash (32), valid from (8), valid until (8), `isRevoked` (1).
extension CertificateReport.Part: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.digest(keyHash)
    writer.date(from)
    writer.date(until)
    writer.bool(isRevoked)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    keyHash = try reader.digest("certificate's key")
    from = try reader.date("certificate's start")
    until = try reader.date("certificate's end")
    isRevoked = try reader.bool("whether the certificate is revoked")
  }
}

extension ByteWriter {
  /// Writes a time, clamped to the range that the decoder accepts. A certificate valid from before 1970 must not make
  /// the whole status undecodable.
  fileprivate mutating func date(_ time: WallTime) {
    i64(min(max(time.milliseconds, 0), Int64(CertificateReport.timeMax)))
  }
}

extension ByteReader {
  fileprivate mutating func date(_ field: StaticText) throws(DecodeError) -> WallTime {
    WallTime(milliseconds: Int64(try natural(field, limit: CertificateReport.timeMax)))
  }
}
