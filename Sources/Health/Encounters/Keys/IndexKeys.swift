package import QuartetBase
import QuartetIdentifiers

/// The keys under which identifiers of patients are made index keys: whoever sees keys of the store, in a file or a
/// trace, learns no number from them.
public struct IndexKeys: Sendable {
  private let nations: [HMAC]
  private let demographics: HMAC
  /// Tells these keys from others, and nothing about them. Each keyspace holds that of the keys with which its rows were
  /// made, so that rows of two keys never stand beside each other and a question by other keys is not answered "nobody".
  let seal: [UInt8]
  /// The forms in which values are stored. They are no part of the seal, because they change.
  package internal(set) var data: DataKeys

  /// - Parameters:
  ///   - nations: one secret for the numbers of each nation's registry, in the order of `Nation.allCases`.
  ///   - demographics: for names, dates and postcodes, which no nation owns.
  public init(nations: [[UInt8]], demographics: [UInt8]) {
    self.init(nations: nations, demographics: demographics, data: .unstated)
  }

  /// The same with the keys that encrypt values.
  public init(nations: [[UInt8]], demographics: [UInt8], data: DataKeys) {
    self.data = data
    precondition(nations.count == Nation.allCases.count, "\(nations.count) keys for four nations")
    self.nations = nations.map { HMAC(key: $0) }
    self.demographics = HMAC(key: demographics)
    var hasher = SHA256()
    for hmac in self.nations + [self.demographics] { hasher.update(hmac.code(of: Array("index keys".utf8))) }
    seal = Array(base32(hasher.finish().bytes, 26).utf8)
  }

  /// Whether the bytes have the form of a seal: 26 characters of base 32.
  static func canMake(seal: [UInt8]) -> Bool {
    let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
    let digits = UInt8(ascii: "2")...UInt8(ascii: "7")
    return seal.count == 26 && seal.allSatisfy { letters.contains($0) || digits.contains($0) }
  }

  /// Fixed keys, for development and tests. They leave a new store in clear, and also work with one that was switched.
  public static let development: IndexKeys = development(
    with: (try? DataKeys([DataKeys.developmentKey], acceptsClear: true)) ?? .clear)

  /// The same, but every value is encrypted from the first on.
  package static let encryptedDevelopment: IndexKeys = development(with: (try? DataKeys([DataKeys.developmentKey])) ?? .clear)

  package static func development(with data: DataKeys) -> IndexKeys {
    IndexKeys(
      nations: Nation.allCases.map { Array("quartet development index key of \($0)".utf8) },
      demographics: Array("quartet development index key of demographics".utf8), data: data)
  }

  /// 26 characters that stand for the number in keys of every keyspace.
  func code(of number: PatientNumber) -> String {
    code(nations[Int(number.scheme.registry.rawValue) - 1], "number", [number.digits])
  }

  /// The same for the number of a prescription, registered by `nation`.
  func code(ofPrescription value: String, system: String, registry nation: Nation) -> String {
    code(nations[Int(nation.rawValue) - 1], "prescription", [system, value])
  }

  /// The same for some of the demographics of a person; `label` says which.
  func code(ofDemographics parts: [String], label: String) -> String { code(demographics, label, parts) }

  /// 26 characters that stand for an id that a source gave, whichever source.
  func code(ofID id: String, type: String) -> String { code(demographics, "id of a source", [type, id]) }
  func code(ofSource source: String) -> String { code(demographics, "source", [source]) }

  /// Returns the id of a new record in an encrypted store. A hash without a key would give away a source's NHS numbers.
  package func recordID(for id: SourceID, home: Nation) -> ResourceID {
    ResourceID(home: home, digest: Digest(of: Array(code(demographics, "record", [id.source, id.type, id.id]).utf8)))
  }

  /// Returns a digest that may stand in a key. Without the index keys it confirms no guess of the bytes.
  package func digest(of bytes: [UInt8]) -> Digest { demographics.code(of: Array("digest\n".utf8) + bytes) }

  func key(of id: SourceID) -> Key {
    Keys.record(of: code(ofID: id.id, type: id.type), code(ofSource: id.source))
  }

  private func code(_ hmac: HMAC, _ label: String, _ parts: [String]) -> String {
    var writer = ByteWriter()
    writer.text(label)
    for part in parts { writer.text(part) }
    return base32(hmac.code(of: writer.bytes).bytes, 26)
  }
}
