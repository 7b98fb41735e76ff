import QuartetBase
import QuartetWire
import Testing

@Suite("Frames that are decoded where they arrived")
struct InPlaceDecodingTests {
  /// Checks that a malformed frame between two valid ones gives the same value or error as a copy of it alone.
  private func check<Form: WireForm & Equatable>(
    _ make: (inout Maker) -> Form, _ decodeInPlace: (ByteReader) throws -> Form
  ) {
    var maker = Maker(seed: 41)
    var mutator = Mutator(random: SplitMix64(seed: 43))
    let corpus = (0..<100).map { _ in make(&maker).encoded }
    var (decoded, refused, different) = (0, 0, 0)
    for _ in 0..<4_000 {
      let (before, valid) = (corpus[mutator.random.below(100)], corpus[mutator.random.below(100)])
      let frame = mutator.mutate(valid, with: before)
      // If the frame was truncated, the bytes behind it would complete it.
      let buffer = before + frame + valid.dropFirst(frame.count) + before
      let reader = ByteReader(buffer, before.count..<before.count + frame.count)
      let alone = Result { try Form(decoding: frame) }.mapError { $0 as! DecodeError }
      if Result(catching: { try decodeInPlace(reader) }).mapError({ $0 as! DecodeError }) != alone { different += 1 }
      if ClientRequest.number(inPayload: reader) != ClientRequest.number(in: frame) { different += 1 }
      if case .success = alone { decoded += 1 } else { refused += 1 }
    }
    #expect(different == 0)
    #expect(decoded > 40 && refused > 40)
  }

  @Test("A decoder sees nothing of the frames before and after its own")
  func neighbours() {
    check({ $0.peerFrame() }, { try PeerFrame(payload: $0) })
    check({ $0.request() }, { try ClientRequest(payload: $0) })
    check({ $0.reply() }, { try ClientReply(payload: $0) })
  }
}
