/// 64 bits over numbers and bytes that find damage and mistakes. Who wants to deceive can: what must hold against them
/// is a ``Digest``, which costs a hundred times as much where the processor has no instructions for it.
///
/// Each step is a bijection of what it takes in and of what came before, so no change within one word goes unseen.
public struct Checksum: Sendable {
  private static let prime: UInt64 = 0x9E37_79B1_85EB_CA87
  private var state: UInt64

  /// - Parameter seed: the same bytes under two seeds have two checksums.
  public init(seed: UInt64) { state = Self.mixed(0x27D4_EB2F_1656_67C5, seed) }

  /// Of everything taken in so far; never 0.
  public var value: UInt64 { Self.ended(state) }

  public mutating func update(_ number: UInt64) { state = Self.mixed(state, number) }

  /// Takes in the digest's words.
  public mutating func update(_ digest: Digest) {
    update(digest.word0)
    update(digest.word1)
    update(digest.word2)
    update(digest.word3)
  }

  /// Takes in the length and the bytes.
  public mutating func update(_ bytes: [UInt8]) { bytes.withUnsafeBytes { update($0) } }

  public mutating func update(_ bytes: ArraySlice<UInt8>) { bytes.withUnsafeBytes { update($0) } }

  private mutating func update(_ bytes: UnsafeRawBufferPointer) {
    update(UInt64(bytes.count))
    state = Self.of(bytes, seed: state)
  }

  /// Of `bytes` alone, without their length: who compares bytes of several lengths must add it.
  public static func of(_ bytes: UnsafeRawBufferPointer, seed: UInt64) -> UInt64 {
    var lanes = (seed ^ 0x6C62_272E_07BB_0142, seed &+ prime, ~seed, seed &* prime ^ 0x27D4_EB2F_1656_67C5)
    func word(_ offset: Int) -> UInt64 {
      UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }
    var offset = 0
    while offset + 32 <= bytes.count {
      lanes.0 = mixed(lanes.0, word(offset))
      lanes.1 = mixed(lanes.1, word(offset + 8))
      lanes.2 = mixed(lanes.2, word(offset + 16))
      lanes.3 = mixed(lanes.3, word(offset + 24))
      offset += 32
    }
    while offset + 8 <= bytes.count {
      lanes.0 = mixed(lanes.0, word(offset))
      offset += 8
    }
    if offset < bytes.count {
      var last: UInt64 = 0
      for place in (offset..<bytes.count).reversed() { last = last << 8 | UInt64(bytes[place]) }
      lanes.0 = mixed(lanes.0, last)
    }
    return ended(mixed(mixed(mixed(lanes.0, lanes.1), lanes.2), lanes.3))
  }

  private static func mixed(_ lane: UInt64, _ word: UInt64) -> UInt64 {
    let product = (lane ^ word) &* prime
    return product << 31 | product >> 33
  }

  private static func ended(_ state: UInt64) -> UInt64 {
    var sum = (state ^ state >> 29) &* prime
    sum ^= sum >> 32
    return sum == 0 ? 1 : sum
  }
}
