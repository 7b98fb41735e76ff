import Glibc

/// The content of a small file, such as a certificate or a key.
package struct SmallFileContents: Hashable, Sendable {
  let path: String
  package private(set) var bytes: [UInt8] = []

  private static let bytesMax = 1 << 20

  /// - Parameter isSecret: refuses a file that its group may write, or to which other users have access. The group may
  ///   read it, because systemd's credentials and Kubernetes' secrets have that mode.
  package init(_ path: String, isSecret: Bool = false) throws(TLSError) {
    self.path = path
    guard let file = fopen(path, "re") else { throw TLSError("cannot read '\(path)': \(errnoText(errno))") }
    defer { fclose(file) }
    var chunk = [UInt8](repeating: 0, count: 4_096)
    while case let count = Int(fread(&chunk, 1, 4_096, file)), count > 0 {
      bytes += chunk[..<count]
      guard bytes.count <= Self.bytesMax else { throw TLSError("'\(path)' is larger than 1 MiB") }
    }
    var status = stat()
    guard ferror(file) == 0, fstat(fileno(file), &status) == 0 else {
      throw TLSError("cannot read '\(path)': \(errnoText(errno))")
    }
    // Check the kind of file before its mode, because the advice to run chmod would mislead about a public file.
    if isSecret, !hasPEMBlock("PRIVATE KEY"), hasPEMBlock("CERTIFICATE") || hasPEMBlock("PUBLIC KEY") {
      throw TLSError("'\(path)' holds no private key, only a public one: give the matching .key file")
    }
    guard !isSecret || status.st_mode & 0o027 == 0 else {
      throw TLSError(
        "other users can read or change the key '\(path)': run 'chmod 600 \(path)', or use 640 if its group must read it"
      )
    }
  }

  /// Whether the file has a PEM block whose label ends with `label`.
  func hasPEMBlock(_ label: String) -> Bool {
    // Processes look at their files each second, and the standard library's search allocates at every position.
    let wanted: [UInt8] = Array("\(label)-----".utf8)
    return bytes.indices.contains { bytes[$0] == wanted[0] && bytes[$0...].starts(with: wanted) }
  }
}
