package import QuartetBase
package import QuartetModel

extension StateRow {
  /// The number under which the row stands in the file.
  var id: RowID { RowID(revision, ordinal: ordinal, isDeletion: value == nil) }

  /// Over every column but itself.
  func seal(with stamp: StampTable.Packed?) -> Seal {
    var checksum = Seal.Kind.row.checksum
    checksum.update(UInt64(bitPattern: id.rawValue))
    checksum.update(createRevision.rawValue)
    checksum.update(version)
    checksum.update(key.bytes)
    if let stamp {
      checksum.update(stamp.milliseconds)
      checksum.update(UInt64(stamp.number))
    }
    if let lease { checksum.update(lease.rawValue) }
    guard let value else { return Seal(checksum) }
    checksum.update(value.form)
    checksum.update(value.digest)
    checksum.update(value.bytes)
    return Seal(checksum)
  }

  /// Whether the value's digest is that of its bytes, as far as this node can read them.
  var hasHonestDigest: Bool { value?.hasHonestDigest != false }
}

extension Value {
  /// Format, codec and key id as one column.
  package var form: UInt64 { UInt64(format) | UInt64(codec) << 8 | UInt64(keyID) << 16 }

  package init(form: UInt64, digest: Digest, bytes: [UInt8]) {
    self.init(
      format: UInt8(truncatingIfNeeded: form), codec: UInt8(truncatingIfNeeded: form >> 8),
      keyID: UInt32(truncatingIfNeeded: form >> 16), digest: digest, bytes: bytes)
  }
}
