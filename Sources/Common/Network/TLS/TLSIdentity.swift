public import QuartetBase

/// What a verified certificate says about its holder.
public struct TLSIdentity: Hashable, Sendable {
  public let name: TLSName
  /// SHA-256 of the certificate's public key.
  public let keyHash: Digest
  /// SHA-256 of the public key of each authority between the certificate and the root.
  public let authorityHashes: [Digest]
  /// The earliest expiry time of any certificate in the chain.
  public let expires: WallTime
  /// True if the holder is a person whose authority is marked by the root as one for administrators.
  public let isAdministrator: Bool
  /// The certificate, its authorities and the root, in that order.
  package var chain: [CertificateSummary] = []

  package struct CertificateSummary: Hashable, Sendable {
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

  /// Returns a message if this certificate or its authority is revoked, and nil otherwise.
  package func revocation(among revocations: Revocations) -> String? {
    revocationError(among: revocations)?.description
  }

  /// Returns an error that says whether the certificate or its authority is revoked, or nil if neither is.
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
