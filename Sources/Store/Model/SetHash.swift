public import QuartetBase

/// The second of two digests: the sum of one member for each live row, so that it follows every change at once and can
/// be computed anew from the rows in any order.
public enum SetHash {
  private static let version: UInt64 = 1

  /// What a live row adds. The value enters by the digest that stands beside it, so no value is read for it; that
  /// digest and bytes agree is for the scrub. Found by it are mistakes and damage, as by the ``Chain``: so the row enters by
  /// a checksum, from which four words are drawn that are as good as random.
  public static func member(
    key: Key, create: Revision, mod: Revision, ordinal: UInt32, version: UInt64, valueDigest: Digest,
    lease: LeaseID? = nil
  ) -> Digest {
    var checksum = Checksum(seed: Self.version)
    checksum.update(create.rawValue)
    checksum.update(mod.rawValue)
    checksum.update(UInt64(ordinal))
    checksum.update(version)
    checksum.update(valueDigest)
    checksum.update(key.bytes)
    if let lease { checksum.update(lease.rawValue) }
    var words = SplitMix64(seed: checksum.value)
    return Digest(words.next(), words.next(), words.next(), words.next())
  }

  /// The member of the row that `head` describes.
  public static func member(key: Key, head: RowHead) -> Digest {
    member(
      key: key, create: head.createRevision, mod: head.modRevision, ordinal: head.ordinal, version: head.version,
      valueDigest: head.valueDigest, lease: head.lease)
  }
}
