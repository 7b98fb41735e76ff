import QuartetJSON
import QuartetNetwork

/// A signed JSON Web Token (RFC 7519) in compact form. Nothing in it can be trusted before ``isSigned(by:)`` holds.
struct JSONWebToken {
  /// This leaves room for the 200 groups that Entra ID puts into a token.
  static let bytesMax: Int = 16 << 10

  let header: JSONValue
  let claims: JSONValue
  private let algorithm: SignatureKey.Algorithm
  private let signedBytes: [UInt8]
  private let signature: [UInt8]

  private static let dot: UInt8 = UInt8(ascii: ".")

  /// Tells a JSON Web Token from one of the cluster's own tokens, which have no dot.
  static func resembles(_ bytes: [UInt8]) -> Bool { bytes.contains(dot) }

  init(_ bytes: [UInt8]) throws(TokenRefusal) {
    guard bytes.count <= Self.bytesMax else { throw .tooLarge }
    let parts: [ArraySlice<UInt8>] = bytes.split(separator: Self.dot, maxSplits: 3, omittingEmptySubsequences: false)
    guard parts.count == 3, let header = Self.object(parts[0]), let claims = Self.object(parts[1]),
      let signature = Base64URL.decode(parts[2])
    else { throw .malformed }
    guard let algorithm = SignatureKey.Algorithm(rawValue: header["alg"]?.string ?? "") else { throw .algorithm }
    // `crit` lists extensions that a verifier must understand (RFC 7515 §4.1.11), and this one understands none.
    guard header["crit"] == nil else { throw .kind }
    self.header = header
    self.claims = claims
    self.algorithm = algorithm
    self.signature = signature
    signedBytes = Array(bytes[..<parts[1].endIndex])
  }

  /// The media type in the header, without the optional `application/` (RFC 7515 §4.1.9).
  var type: String { String((header["typ"]?.string ?? "jwt").lowercased().trimmingPrefix("application/")) }

  func isSigned(by key: SignatureKey) -> Bool { key.algorithm == algorithm && key.verifies(signature, of: signedBytes) }

  /// Returns a signed token, or nil if `key` is not a private key.
  static func text(header: JSONValue, claims: JSONValue, signedBy key: SignatureKey) -> String? {
    var header: JSONValue = header
    header.setMember("alg", to: .string(key.algorithm.rawValue))
    let signed: String = [header, claims].map { Base64URL.encode($0.serialized()) }.joined(separator: ".")
    return key.signature(of: Array(signed.utf8)).map { "\(signed).\(Base64URL.encode($0))" }
  }

  /// Decodes a JSON object. The parser refuses duplicate members, and any encoding but UTF-8.
  private static func object(_ part: ArraySlice<UInt8>) -> JSONValue? {
    let value: JSONValue? = Base64URL.decode(part).flatMap { try? JSONValue(parsing: $0, limits: .input) }
    return value?.members == nil ? nil : value
  }
}

/// Base64 with the URL-safe alphabet and without padding (RFC 7515 §2).
enum Base64URL {
  static func encode(_ bytes: [UInt8]) -> String {
    String(Base64.encode(bytes).prefix { $0 != "=" }.map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
  }

  static func decode(_ text: ArraySlice<UInt8>) -> [UInt8]? {
    guard !"+/=".utf8.contains(where: text.contains) else { return nil }
    let padding = String(repeating: "=", count: (4 - text.count % 4) % 4)
    return Base64.decode(String(decoding: text, as: UTF8.self) + padding)
  }
}
