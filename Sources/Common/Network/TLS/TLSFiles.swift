import Glibc

/// The three PEM files that one side of a connection needs.
public struct TLSFiles: Hashable, Sendable {
  /// The path of the cluster's root certificate. During a root rotation, the file holds both the old and the new root.
  public var root: String
  /// The path of the file with this side's certificate, followed by its authority's.
  public var certificate: String
  /// The path of this side's private key. Only the file's owner and group may read it.
  public var key: String

  /// - Parameters:
  ///   - root: by default `root.pem` beside the certificate.
  ///   - key: by default the certificate's path with `.key` in place of `.pem`.
  public init(root: String? = nil, certificate: String, key: String? = nil) {
    let directory = certificate.lastIndex(of: "/").map { String(certificate[...$0]) } ?? ""
    self.root = root ?? directory + "root.pem"
    self.certificate = certificate
    self.key = key ?? String(certificate.dropLast(certificate.hasSuffix(".pem") ? 4 : 0)) + ".key"
  }

  /// The paths in `QUARTET_TLS_CERTIFICATE`, `QUARTET_TLS_KEY` and `QUARTET_TLS_ROOT`. Nil if the first is not set.
  public static var environment: TLSFiles? {
    func variable(_ name: String) -> String? { getenv(name).flatMap { $0.pointee == 0 ? nil : String(cString: $0) } }
    return variable("QUARTET_TLS_CERTIFICATE").map {
      TLSFiles(root: variable("QUARTET_TLS_ROOT"), certificate: $0, key: variable("QUARTET_TLS_KEY"))
    }
  }

  /// Returns a copy with relative paths resolved against the directory of `file`.
  package func relative(toFile file: String) -> TLSFiles {
    let directory = file.lastIndex(of: "/").map { String(file[...$0]) } ?? ""
    func place(_ path: String) -> String { path.hasPrefix("/") ? path : directory + path }
    return TLSFiles(root: place(root), certificate: place(certificate), key: place(key))
  }
}
