import QuartetBase
import QuartetNetwork
import QuartetSystem

/// A directory with one certificate, its key and the root: `STEM.pem`, `STEM.key` and `root.pem`.
struct CertificateFolder {
  let directory: String
  let stem: String

  init(_ directory: String, stem: String) {
    self.directory = directory
    self.stem = stem
  }

  var files: TLSFiles { TLSFiles(certificate: "\(directory)/\(stem).pem") }

  /// Returns the folder's existing certificate, or nil if it has none.
  func present() throws -> Certificate? {
    LocalFiles.exists(files.certificate) ? try Certificate.chain(in: try SmallFileContents(files.certificate))[0] : nil
  }

  /// Loads this folder's root or intermediate CA for signing. Throws unless its key matches and its certificate is
  /// valid.
  func issuer() throws -> (issuer: CertificateIssuer, host: String, root: Certificate) {
    guard LocalFiles.exists(files.certificate) else {
      throw CommandFailure.badData(
        "cannot find '\(files.certificate)': give the directory that 'quartet cert \(stem)' wrote its files to")
    }
    let chain = try Certificate.all(in: files.certificate)
    let key = try PrivateKey(path: files.key)
    guard let certificate = chain.first(where: key.belongs) else {
      throw CommandFailure.badData("the key '\(files.key)' does not belong to '\(files.certificate)'")
    }
    let issuer = CertificateIssuer(certificate, key: key)
    guard certificate.isAuthority, let host = issuer.host else {
      throw CommandFailure.badData("'\(files.certificate)' was not made by 'quartet cert \(stem)'")
    }
    let verified = try TrustedRoots(path: files.root).verify([certificate])
    return (issuer, host, verified[verified.count - 1])
  }

  /// Writes the certificate chain, key and root, each file atomically. If the existing certificate has a different key,
  /// that certificate and its key are kept under other names.
  /// - Parameter key: a newly generated private key, or nil if there is none to write.
  /// - Returns: the path of the old certificate, if it was kept.
  func store(_ chain: [Certificate], key: PrivateKey?, root: Certificate) throws -> String? {
    try LocalFiles.makeDirectory(directory)
    // Keep the existing roots: `root.pem` may hold two during a root rotation.
    let roots = LocalFiles.exists(files.root) ? try Certificate.all(in: files.root) : []
    var replaced: String?
    if let old = try present(), old.keyHash != chain[0].keyHash {
      let aside = TLSFiles(certificate: "\(directory)/\(stem).\(old.keyHash.short).pem")
      try LocalFiles.replace(aside.certificate, with: try LocalFiles.contents(of: files.certificate))
      // Rename the old key file along with the old certificate. Skip that if the file already holds the new
      // certificate's key, which an administrator has put there.
      if LocalFiles.exists(files.key), (try? PrivateKey(path: files.key))?.belongs(to: chain[0]) != true {
        try LocalFiles.moveWithoutOverwriting(files.key, to: aside.key)
      }
      replaced = aside.certificate
    }
    if let key { try LocalFiles.createSecret(files.key, with: key.pem) }
    if !roots.contains(where: { $0.pem == root.pem }) {
      try LocalFiles.replace(files.root, with: (roots + [root]).flatMap(\.pem))
    }
    try LocalFiles.replace(files.certificate, with: chain.flatMap(\.pem))
    return replaced
  }
}
