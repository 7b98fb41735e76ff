import QuartetBase
import QuartetJSON
import QuartetNetwork

/// An issuer's public signing keys, from a JWKS document (RFC 7517).
package struct JSONWebKeySet: Sendable {
  package struct Unusable: Error, CustomStringConvertible {
    package let description: String
  }

  package static let bytesMax: Int = 1 << 20
  private static let keysMax: Int = 100

  private var keys: [(id: String?, key: SignatureKey)] = []

  package var count: Int { keys.count }

  init() {}

  /// Skips the keys that it cannot use, because providers also list keys for encryption and for other algorithms.
  package init(parsing bytes: [UInt8], of issuer: String) throws(Unusable) {
    guard let listed = (try? JSONValue(file: bytes))?["keys"]?.array else {
      throw Unusable(description: "is not a JWKS: it must be the JSON at the provider's 'jwks_uri', saved as UTF-8")
    }
    guard listed.count <= Self.keysMax else { throw Unusable(description: "has more than \(Self.keysMax) keys") }
    for entry in listed where Self.isForSignatures(entry, of: issuer) {
      guard let key = Self.key(entry), entry["alg"] == nil || entry["alg"]?.string == key.algorithm.rawValue else {
        continue
      }
      keys.append((entry["kid"]?.string, key))
    }
    guard !keys.isEmpty else {
      throw Unusable(description: "has no public key of this issuer for ES256, or for RS256 with 2,048 to 8,192 bits")
    }
  }

  /// Checks the token's signature. Keys and URLs in its header are ignored (RFC 8725 §3.10).
  func verify(_ token: JSONWebToken) throws(TokenRefusal) {
    let id: String? = token.header["kid"]?.string
    let candidates: [SignatureKey] = keys.filter { id == nil || $0.id == id }.map(\.key)
    guard !candidates.isEmpty else { throw .unknownKey }
    guard candidates.contains(where: token.isSigned) else { throw .signature }
  }

  private static func isForSignatures(_ entry: JSONValue, of issuer: String) -> Bool {
    // Entra ID reserves some keys for one issuer, and marks those of all tenants with a placeholder.
    if let owner = entry["issuer"]?.string, owner != issuer, !owner.contains("{tenantid}") { return false }
    if let use = entry["use"], use != "sig" { return false }
    if let operations = entry["key_ops"]?.array, !operations.contains("verify") { return false }
    // `d` is the private key. Once that is published, anybody can sign.
    return entry["d"] == nil
  }

  private static func key(_ entry: JSONValue) -> SignatureKey? {
    func bytes(_ name: String) -> [UInt8] {
      Base64URL.decode(ArraySlice((entry[name]?.string ?? "").prefix { $0 != "=" }.utf8)) ?? []
    }
    return switch (entry["kty"]?.string, entry["crv"]?.string) {
    case ("RSA", _): .rsa(modulus: bytes("n"), exponent: bytes("e"))
    case ("EC", "P-256"): .p256(x: bytes("x"), y: bytes("y"))
    default: nil
    }
  }
}
