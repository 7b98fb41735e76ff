import QuartetBase
import QuartetNetwork
import Testing

@Suite struct InputBufferTests {
  @Test("Bytes come out in the order in which they went in, whatever the pieces")
  func order() {
    var random = SplitMix64(seed: 7)
    var buffer = InputBuffer()
    var (written, read) = (0, 0)
    var wrong = 0
    for _ in 0..<20_000 {
      let pieces = Int(random.next() % 3_000)
      if random.next() % 2 == 0 {
        buffer.append((0..<pieces).map { UInt8(truncatingIfNeeded: (written + $0) % 251) })
        written += pieces
      } else {
        let amount = min(pieces, buffer.count)
        let bytes = buffer.take(amount)
        for (offset, byte) in bytes.enumerated() where byte != UInt8((read + offset) % 251) { wrong += 1 }
        read += amount
      }
      if buffer.count != written - read { wrong += 1 }
    }
    #expect(wrong == 0)
  }

  @Test("A frame is found at whichever byte the stream is split")
  func splitFrames() throws {
    let payloads: [[UInt8]] = [[1, 2, 3], [], Array(repeating: 9, count: 300), [255]]
    var stream: [UInt8] = []
    for payload in payloads { Frame.append(payload, to: &stream) }
    for split in 0...stream.count {
      var buffer = InputBuffer()
      var found: [[UInt8]] = []
      for part in [stream[..<split], stream[split...]] {
        buffer.append(part)
        while let frame = try buffer.nextFrame(max: 300) { found.append(frame) }
      }
      #expect(found == payloads)
      #expect(buffer.isEmpty)
    }
  }

  @Test("Frames that are read in place stay intact while more bytes arrive, up to the first malformed length")
  func inPlace() throws {
    var refusals = 0
    for seed in UInt64(0)..<200 {
      var random = SplitMix64(seed: seed)
      let payloads = (0..<20).map { number in
        [UInt8](repeating: UInt8(number), count: random.below(random.oneIn(50) ? 100_000 : 600))
      }
      var stream: [UInt8] = []
      for payload in payloads { Frame.append(payload, to: &stream) }
      // Random bytes are a length beyond the limit, or the start of a frame that never ends.
      stream += (0..<random.below(8)).map { _ in UInt8(1 + random.below(255)) }
      var (buffer, rest) = (InputBuffer(), stream[...])
      var readers: [ByteReader] = []
      do throws(FrameError) {
        while !rest.isEmpty {
          let count = 1 + random.below(3_000)
          buffer.append(rest.prefix(count))
          rest = rest.dropFirst(count)
          while let reader = try buffer.nextFrameInPlace(max: 100_000) { readers.append(reader) }
        }
      } catch {
        refusals += 1
      }
      #expect(try readers.indices.map { try readers[$0].raw(readers[$0].remaining, "payload") } == payloads, "seed \(seed)")
    }
    #expect(refusals > 50)
  }

  @Test("An impossible length is refused once its four bytes are here, before any byte of it")
  func impossibleLength() throws {
    var buffer = InputBuffer([0xff, 0xff, 0xff, 0xff])
    #expect(throws: FrameError.tooLong(length: 0xffff_ffff, limit: 1_000)) { try buffer.nextFrame(max: 1_000) }
    var incomplete = InputBuffer([0xff, 0xff, 0xff])
    #expect(try incomplete.nextFrame(max: 1_000) == nil)
  }

  @Test("A frame's length counts what its writer appended")
  func frameWriter() throws {
    var bytes: [UInt8] = [42]
    Frame.append(to: &bytes) { $0 += [7, 8] }
    #expect(bytes == [42, 2, 0, 0, 0, 7, 8])
  }
}

@Suite struct AddressTests {
  @Test(
    "Literal addresses are read and shown as they were", arguments: ["127.0.0.1:7400", "[::1]:0", "localhost:65535"])
  func roundTrip(text: String) throws {
    #expect(try Address(parsing: text).description == text)
    #expect(try Address(parsing: text).isLoopback)
  }

  @Test(
    "What is no address is refused",
    arguments: [
      "", ":", "127.0.0.1", "127.0.0.1:", ":7400", "127.0.0.1:65536", "127.0.0.1:-1", "127.0.0.1:+1", "::1:7400",
      "[::1]",
      "[127.0.0.1]:1", "example..org:80", "1.2.3:80", "[]:1", "127.0.0.1:7 ",
    ])
  func refused(text: String) {
    #expect(throws: NetworkError.invalidAddress(text)) { try Address(parsing: text) }
  }
}
