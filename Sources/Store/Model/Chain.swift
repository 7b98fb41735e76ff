public import QuartetBase

/// The first of two digests: a chain over entries together with what was computed from them. Two replicas whose chain
/// heads agree at an index have agreed on every effect and every answer up to there.
public enum Chain {
  private static let version: UInt64 = 1

  /// The head after the entry whose hash is `entryHash`.
  ///
  /// What was computed enters by a checksum: replicas that compute honestly differ by mistake, not by design, and whoever
  /// means to deceive can send any head. Values enter by their digests, so a megabyte is hashed once, by whoever proposed it.
  ///
  /// - Parameter evaluation: nil for an entry that is no command (a leader's own, a configuration).
  public static func next(head: Digest, entryHash: Digest, evaluation: Evaluation?) -> Digest {
    var scratch = ByteWriter()
    return next(head: head, entryHash: entryHash, checksum: evaluation.map { checksum(of: $0, scratch: &scratch) })
  }

  static func next(head: Digest, entryHash: Digest, checksum: UInt64?) -> Digest {
    var hasher = SHA256()
    hasher.update(version)
    hasher.update(head)
    hasher.update(entryHash)
    if let checksum { hasher.update(checksum) }
    return hasher.finish()
  }

  static func checksum(of evaluation: Evaluation, scratch writer: inout ByteWriter) -> UInt64 {
    writer.removeAll()
    writer.u32(UInt32(evaluation.effects.count))
    for effect in evaluation.effects { effect.writeForChain(to: &writer) }
    evaluation.result.write(to: &writer, form: .digest)
    writer.u64(evaluation.revision.rawValue)
    writer.i64(evaluation.logTime.nanoseconds)
    var checksum = Checksum(seed: version)
    checksum.update(writer.written)
    return checksum.value
  }
}
