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
  /// The certificate, its authorities and the root, in that order.
  package var chain: [Part] = []

  package struct Part: Hashable, Sendable {
    package let keyHash: Digest
    package let validity: Validity

    package init(keyHash: Digest, validity: Validity) {
      self.keyHash = keyHash
      self.validity = validity
    }
  }

  package init(name: TLSName, keyHash: Digest, authorityHashes: [Digest], expires: WallTime, isAdministrator: Bool) {
    self.name = name
    self.keyHash = keyHash
    self.authorityHashes = authorityHashes
    self.expires = expires
    self.isAdministrator = isAdministrator
  }

  /// Why it is refused; nil if it is not.
  package func revocation(among revocations: Revocations) -> String? {
    revocationError(among: revocations)?.description
  }

  /// The same as an error that tells what is revoked.
  package func revocationError(among revocations: Revocations) -> TLSError? {
    let isOfAuthority =
      !revocations.keys.isDisjoint(with: authorityHashes)
      || revocations.names[name.supplier]?.isDisjoint(with: authorityHashes) == true
    guard
      isOfAuthority || revocations.keys.contains(keyHash)
        || revocations.names[name.principal.description]?.contains(keyHash) == false
    else { return nil }
    let part = isOfAuthority && !revocations.keys.contains(keyHash) ? "authority" : "certificate"
    var error = TLSError("the \(part) of \(name) is revoked", isRefusal: true)
    error.revokedPart = isOfAuthority ? .authority : .key
    return error
  }
}
