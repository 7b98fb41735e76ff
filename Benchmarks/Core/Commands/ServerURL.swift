import QuartetBase

/// The base URL of an HTTP server.
public struct ServerURL: Hashable, Sendable, CustomStringConvertible {
  public let usesTLS: Bool
  /// The host, with the port if the URL has one. This is the `Host` header.
  public let authority: String
  /// The host and the port to dial.
  public let address: String
  /// The path that a reverse proxy puts before `/fhir/R4`, without a trailing slash.
  public let pathPrefix: String

  public init(address: String, usesTLS: Bool) {
    self.usesTLS = usesTLS
    authority = address
    self.address = address
    pathPrefix = ""
  }

  /// Reads a FHIR server's URL, with or without `/fhir/R4`.
  public init(_ text: String) throws(UsageError) {
    // The error does not quote the URL, which may contain a password.
    let malformed = UsageError("--fhir takes a URL such as https://fhir-1.example.org")
    let parts: [Substring] = text.split(separator: "/")
    guard parts.count >= 2, ["http:", "https:"].contains(parts[0].lowercased()),
      text.utf8.allSatisfy({ (0x21...0x7E).contains($0) && !"?#@".utf8.contains($0) })
    else { throw malformed }
    usesTLS = parts[0].lowercased() == "https:"
    authority = parts[1].lowercased()
    address = HostAndPort(authority) == nil ? "\(authority):\(usesTLS ? 443 : 80)" : authority
    guard let endpoint = HostAndPort(address) else { throw malformed }
    guard usesTLS || endpoint.isLoopback else {
      throw UsageError("--fhir needs https:// for a remote server, so that tokens are not sent in plaintext")
    }
    let path: ArraySlice<Substring> = parts.dropFirst(2)
    let hasBase: Bool = path.suffix(2).map { $0.lowercased() } == ["fhir", "r4"]
    pathPrefix = path.dropLast(hasBase ? 2 : 0).map { "/\($0)" }.joined()
  }

  public var description: String { "\(usesTLS ? "https" : "http")://\(authority)\(pathPrefix)" }
}
