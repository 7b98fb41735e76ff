public import QuartetBase

/// What a verified certificate says about its holder.
public struct TLSIdentity: Hashable, Sendable {
  public let name: TLSName
  /// SHA-256 of the certificate's public key.
  public let keyHash: Digest
  /// The same of each authority between the certificate and the root.
  public let authorityHashes: [Digest]
  /// When the first certificate of the chain expires.
  public let expires: WallTime
  /// A person under an authority that the root has made for administrators.
  public let isAdministrator: Bool

  package init(name: TLSName, keyHash: Digest, authorityHashes: [Digest], expires: WallTime, isAdministrator: Bool) {
    self.name = name
    self.keyHash = keyHash
    self.authorityHashes = authorityHashes
    self.expires = expires
    self.isAdministrator = isAdministrator
  }

  /// Why it is refused when these keys are revoked; nil if it is not.
  package func revocation(among revoked: Set<Digest>) -> String? {
    if revoked.contains(keyHash) { return "the certificate of \(name) is revoked" }
    return revoked.isDisjoint(with: authorityHashes) ? nil : "the authority of \(name) is revoked"
  }

  /// The same as an error that tells what is revoked.
  package func revocationError(among revoked: Set<Digest>) -> TLSError? {
    guard let reason = revocation(among: revoked) else { return nil }
    var error = TLSError(reason, isRefusal: true)
    error.revokedPart = revoked.isDisjoint(with: authorityHashes) ? .key : .authority
    return error
  }
}
