import QuartetBase
import QuartetModel
import Testing

@testable import QuartetEncounters

extension IndexKeys {
  /// Returns the development index keys, with one data key for each given byte. The key is that byte repeated.
  static func numbered(_ keys: UInt8..., clear: Bool = false) throws -> IndexKeys {
    development(with: try DataKeys(keys.map { [UInt8](repeating: $0, count: 32) }, acceptsClear: clear))
  }
}

@Suite("Encrypted values and the key file")
struct RowCipherTests {
  private let key: Key = "r/Task/1"
  private var cipher: RowCipher { get throws { RowCipher(try .numbered(1), of: .wales) } }

  private func value(_ hex: String, codec: UInt8) -> Value {
    let digits = Array(hex)
    let bytes = stride(from: 0, to: digits.count, by: 2).map { UInt8(String(digits[$0...$0 + 1]), radix: 16)! }
    return Value(format: 69, codec: codec, keyID: 0xdac2_f3d1, digest: Digest(of: bytes), bytes: bytes)
  }

  @Test("Values that Python's cryptography and zlib have made by the documented form open")
  func golden() throws {
    let short = value("3c813eef5ab25b7048b7ca8278ddc76b6f7651f6634c", codec: 0)
    #expect(try cipher.open(short, at: key) == "short")
    #expect(try cipher.stored(Array("short".utf8), at: key, like: nil) == short)
    let packed = value("66a62fd2e4b4d5d3b58133a940c5229ceae8dba42e9476", codec: 1)
    #expect(try cipher.open(packed, at: key) == #"{"resourceType":"Task","status":"requested","intent":"order"}"#)
    #expect(
      "\(Digest(of: CompressionDictionary.bytes))" == "0be1d2c71ecede53763792d70a102f4f20c877017677991deeea37b6a017d8c0"
    )
  }

  @Test("Empty, incompressible and the largest values come back")
  func sizes() throws {
    var random = SplitMix64(seed: 1)
    let noise = (0..<5_000).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    for (bytes, codec) in [([], 0), (noise, 0), ([UInt8](repeating: 7, count: Limits.valueBytesMax), 1)] {
      let stored = try cipher.stored(bytes, at: key, like: nil)
      #expect(stored.codec == codec && stored.isEncrypted && stored.hasHonestDigest)
      #expect(try cipher.open(stored, at: key) == Value(bytes))
    }
    let bomb = try cipher.stored([UInt8](repeating: 7, count: Limits.valueBytesMax + 1), at: key, like: nil)
    #expect(throws: RowCipher.Fault.notGenuine) { try cipher.open(bomb, at: key) }
  }

  @Test("A change of any bit, of the key, the keyspace or the codec is noticed, also with a fitting digest")
  func changes() throws {
    let cipher = try cipher
    let stored = cipher.stored(Array(String(repeating: "pulse ", count: 60).utf8), at: key, like: nil)
    var forgeries = [stored, stored, stored]
    forgeries[0].codec = 0
    forgeries[1].bytes.removeLast()
    forgeries[2].bytes = []
    for bit in 0..<8 * stored.bytes.count {
      forgeries.append(stored)
      forgeries[forgeries.count - 1].bytes[bit / 8] ^= 1 << (bit % 8)
    }
    for var forged in forgeries {
      forged.digest = Digest(of: forged.bytes)
      #expect(cipher.opened(forged, at: key) == RowCipher.Fault.notGenuine.standIn)
    }
    #expect(throws: RowCipher.Fault.notGenuine) { try cipher.open(stored, at: "r/Task/2") }
    #expect(throws: RowCipher.Fault.notGenuine) { try RowCipher(.numbered(1), of: .england).open(stored, at: key) }
    #expect(throws: RowCipher.Fault.unknownKey) { try RowCipher(.numbered(2), of: .wales).open(stored, at: key) }
    #expect(throws: RowCipher.Fault.clearNotAccepted) { try cipher.open("plain", at: key) }
    #expect(cipher.opened("plain", at: "rota/monday") == "plain")
  }

  @Test("The member 'data' lists the forms, and a slip in it is named without a key")
  func keyFile() throws {
    func hex(_ digit: Character) -> String { "\"\(String(repeating: digit, count: 64))\"" }
    func read(_ data: String) throws(KeyFileError) -> DataKeys {
      let members = zip(Nation.allCases.map(\.description) + ["demographics"], "12345").map { "\"\($0)\": \(hex($1))" }
      return try IndexKeys(file: Array("{\(members.joined(separator: ","))\(data)}".utf8)).data
    }
    #expect(try read("").newestKeyID == nil && read("").acceptsClear)
    #expect(try read(",\"data\": [\(hex("a"))]").acceptsClear == false)
    #expect(try read(",\"data\": [\"clear\", \(hex("a")), \(hex("B"))]").count == 3)
    let slips = [
      (hex("a"), "list"), ("[]", "at least"), ("[\(hex("a")), \"clear\"]", "first"), ("[\"abcd\"]", "entry 1"),
      ("[\(hex("a")), \(hex("A"))]", "same key"), ("[\(hex("1"))]", "same key"),
    ]
    for (data, word) in slips {
      let text = #expect(throws: KeyFileError.self) { try read(",\"data\": \(data)") }?.description ?? ""
      #expect(text.contains(word) && !text.contains("aaaa"), "\(text)")
    }
    #expect(
      #expect(throws: KeyFileError.self) { try IndexKeys(file: Array("{}".utf8)) }?.description
        .contains("lacks the field 'england'") == true)
  }
}
