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

  /// The certificate that is there already.
  func present() throws -> Certificate? {
    LocalFiles.exists(files.certificate) ? try Certificate.chain(in: try SmallFile(files.certificate))[0] : nil
  }

  /// The root or authority of this folder, if it may sign now.
  func issuer() throws -> (issuer: Issuer, host: String, root: Certificate) {
    let chain = try Certificate.all(in: files.certificate)
    let key = try PrivateKey(path: files.key)
    guard let certificate = chain.first(where: key.belongs) else {
      throw CommandFailure.badData("the key '\(files.key)' does not belong to '\(files.certificate)'")
    }
    let issuer = Issuer(certificate, key: key)
    guard certificate.isAuthority, let host = issuer.host else {
      throw CommandFailure.badData("'\(files.certificate)' was not made by 'quartet cert \(stem)'")
    }
    let verified = try TrustedRoots(path: files.root).verify([certificate])
    return (issuer, host, verified[verified.count - 1])
  }

  /// Writes the files, each in one step.
  /// - Parameter key: a new key. An older one is kept under another name, and so is its certificate.
  /// - Returns: where a certificate with another key was put.
  func store(_ chain: [Certificate], key: PrivateKey?, root: Certificate) throws -> String? {
    try LocalFiles.makeDirectory(directory)
    // The file may hold a second root while the root is changed.
    let roots = LocalFiles.exists(files.root) ? try Certificate.all(in: files.root) : []
    var replaced: String?
    if let old = try present(), old.keyHash != chain[0].keyHash {
      let aside = TLSFiles(certificate: "\(directory)/\(stem).\(old.keyHash.short).pem")
      try LocalFiles.replace(aside.certificate, with: try LocalFiles.contents(of: files.certificate))
      // The administrator may have put the key that is now certified in the place of the old one.
      if LocalFiles.exists(files.key), (try? PrivateKey(path: files.key))?.belongs(to: chain[0]) != true {
        try LocalFiles.moveKeeping(files.key, to: aside.key)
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
