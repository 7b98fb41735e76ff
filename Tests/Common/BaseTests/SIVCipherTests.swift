import QuartetBase
import Testing

@Suite struct SIVCipherTests {
  @Test("A cipher that many threads share gives the bytes of a new one, also after a forgery")
  func shared() async throws {
    let key = (0..<SIVCipher.keyBytes).map(UInt8.init)
    let cipher = try #require(SIVCipher(key: key))
    await withTaskGroup { group in
      for seed in UInt64(0)..<4 {
        group.addTask {
          var random = SplitMix64(seed: seed)
          for _ in 0..<300 {
            let text = (0...random.below(100)).map { _ in UInt8(random.below(256)) }
            var sealed = cipher.encrypt(text, associated: [1])
            #expect(sealed == SIVCipher(key: key)?.encrypt(text, associated: [1]))
            #expect(cipher.decrypt(sealed, associated: [1]) == text)
            sealed[random.below(sealed.count)] ^= 1
            #expect(cipher.decrypt(sealed, associated: [1]) == nil)
          }
        }
      }
    }
  }
}
