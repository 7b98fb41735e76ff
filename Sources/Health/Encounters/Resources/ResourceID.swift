public import QuartetBase
import QuartetClient
import QuartetIdentifiers

/// The logical id of a resource.
///
/// An id made here is a letter for the nation where the resource is at home, a hyphen, and 26 characters of Base32: so
/// any id tells its keyspace. Imported resources keep the id they came with; for these the home has to be said or looked
/// up (``EncounterStore/locate(_:_:near:timeout:)``).
public struct ResourceID: Hashable, Comparable, Sendable, CustomStringConvertible, Codable {
  /// As it stands in `id` and in references.
  public let text: String
  /// Where the resource is at home; nil when the id does not tell.
  public let home: Nation?

  /// Returns nil unless `text` is an id by FHIR R4: 1 to 64 of `A-Z`, `a-z`, `0-9`, `-` and `.`.
  ///
  /// - Parameter home: overrules nothing: an id made here always tells its own home.
  public init?(_ text: String, at home: Nation? = nil) {
    let bytes = text.utf8Span.span
    guard (1...64).contains(bytes.count) else { return nil }
    for place in bytes.indices where !Self.allows(bytes[place]) { return nil }
    self.text = text
    self.home = Self.home(told: text) ?? home
  }

  /// The id of what request `request` makes in the role `role`: the same for every try, from any machine.
  init(home: Nation, request: Identifier, role: String) {
    self.init(home: home, digest: Digest(of: request.bytes + Array(role.utf8)))
  }

  /// The same, but its first five characters are the request's minute, if the request has one. 105 bits of the digest
  /// remain. Programs before 0.3.0 make another id for the same request. So no id may be made this way that is computed
  /// again later, or that owns a claim.
  init(home: Nation, inMinuteOf request: Identifier, role: String) {
    let digest = Digest(of: request.bytes + Array(role.utf8))
    let first = request.minute.map { $0 << 39 | digest.word0 & (1 << 39 - 1) } ?? digest.word0
    self.init(home: home, digest: Digest(first, digest.word1, digest.word2, digest.word3))
  }

  /// An id made here, whose 26 characters follow from `digest`.
  init(home: Nation, digest: Digest) {
    text = "\(home.letter)-\(base32(digest.bytes, 26))"
    self.home = home
  }

  private static func allows(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, UInt8(ascii: "-"), UInt8(ascii: "."): true
    default: false
    }
  }

  private static func home(told text: String) -> Nation? {
    let bytes = text.utf8Span.span
    guard bytes.count == 28, bytes[1] == UInt8(ascii: "-") else { return nil }
    for place in 2..<28 where !(0x61...0x7A).contains(bytes[place]) && !(0x32...0x37).contains(bytes[place]) { return nil }
    let letter = bytes[0]
    return Nation.allCases.first { $0.letter.utf8.first == letter }
  }

  /// Whether it was made here, so that it tells its home.
  public var isMadeHere: Bool { Self.home(told: text) != nil }

  /// Whether its digits are a valid NHS, CHI or H&C number, as in `9434765919` or `nhs-943-476-5919`.
  package var holdsPatientNumber: Bool {
    guard !isMadeHere else { return false }
    let runs = text.split { !$0.isNumber }
    return (runs + [runs.joined()[...]]).contains { $0.count == 10 && (try? PatientNumber(String($0))) != nil }
  }

  public static func == (left: Self, right: Self) -> Bool { left.text == right.text }
  public func hash(into hasher: inout Hasher) { hasher.combine(text) }
  public static func < (left: Self, right: Self) -> Bool {
    left.text.utf8.lexicographicallyPrecedes(right.text.utf8)
  }
  public var description: String { text }

  public init(from decoder: any Decoder) throws {
    self = try decoder.parse("a resource's id") { (stored: String) -> ResourceID? in
      let parts: [String] = stored.split(separator: "/", maxSplits: 1).map(String.init)
      return parts.count == 2 ? Nation(parts[0]).flatMap { ResourceID(parts[1], at: $0) } : ResourceID(stored)
    }
  }

  /// An imported id is written with its home, as in `wales/17`, because the id alone does not tell it.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(home.flatMap { isMadeHere ? nil : "\($0)/\(text)" } ?? text)
  }
}

/// A version of a resource.
public struct VersionedID: Hashable, Sendable, Codable, CustomStringConvertible {
  /// For example `Encounter`.
  public var type: String
  public var id: ResourceID
  /// From 1, without gaps.
  public var version: UInt64

  public init(type: String, id: ResourceID, version: UInt64) {
    self.type = type
    self.id = id
    self.version = version
  }

  /// `Encounter/e-…`
  public var reference: String { "\(type)/\(id)" }
  /// `Encounter/e-…/_history/3`
  public var description: String { "\(type)/\(id)/_history/\(version)" }
}

extension Nation {
  /// Stands before the ids of what is at home there.
  var letter: String {
    switch self {
    case .england: "e"
    case .scotland: "s"
    case .wales: "w"
    case .northernIreland: "n"
    }
  }
}

private let base32Alphabet: [UInt8] = Array("abcdefghijklmnopqrstuvwxyz234567".utf8)

/// The first `count` characters of RFC 4648's Base32 in lower case.
func base32(_ bytes: [UInt8], _ count: Int) -> String {
  var text: [UInt8] = []
  text.reserveCapacity(count + 1)
  var buffer: UInt32 = 0
  var bits: UInt32 = 0
  for byte in bytes where text.count < count {
    buffer = buffer << 8 | UInt32(byte)
    bits += 8
    while bits >= 5 {
      bits -= 5
      text.append(base32Alphabet[Int(buffer >> bits & 31)])
    }
    buffer &= (1 << bits) - 1
  }
  precondition(text.count >= count, "\(bytes.count) bytes give fewer than \(count) characters")
  return String(decoding: text.prefix(count), as: UTF8.self)
}
