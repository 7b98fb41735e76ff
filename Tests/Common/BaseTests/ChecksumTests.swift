import QuartetBase
import Testing

@Suite("A checksum")
struct ChecksumTests {
  private static func sum(_ seed: UInt64, _ bytes: [UInt8]) -> UInt64 {
    var checksum = Checksum(seed: seed)
    checksum.update(bytes)
    return checksum.value
  }

  @Test("is the same on every machine, for every length")
  func golden() {
    let sums = [0, 1, 7, 8, 9, 31, 32, 33, 100].map { Self.sum(1, (0..<$0).map { UInt8($0) }) }
    #expect(
      sums == [
        0x574A_7631_6B0F_1466, 0xD648_CB1D_B298_3A85, 0x8A7D_6905_A134_0695, 0x0BAC_6BF7_6613_6753,
        0x5A41_BC52_C9BA_8B56, 0xA055_CED6_D2FB_893C, 0xDC1D_C729_A9EC_DF46, 0x15F5_8F77_316B_4543,
        0x7CCA_31C7_72ED_5DD5,
      ])
    var numbers = Checksum(seed: 2)
    numbers.update(3)
    numbers.update(Digest(1, 2, 3, 4))
    #expect(numbers.value == 0x9608_00F7_6333_B392)
  }

  @Test("changes with every bit, with the length and with the seed")
  func bits() {
    for count in 1...70 {
      var bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0 * 37) }
      let whole = Self.sum(1, bytes)
      #expect(Self.sum(2, bytes) != whole)
      #expect(Self.sum(1, bytes + [0]) != whole)
      for bit in 0..<count * 8 {
        bytes[bit / 8] ^= 1 << UInt8(bit % 8)
        #expect(Self.sum(1, bytes) != whole, "bit \(bit) of \(count) bytes")
        bytes[bit / 8] ^= 1 << UInt8(bit % 8)
      }
    }
  }
}
