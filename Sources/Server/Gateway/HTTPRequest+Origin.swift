import QuartetHTTP
import QuartetNetwork

extension HTTPRequest {
  /// Whether a browser sent this request for a page that did not come from this node.
  ///
  /// Browsers send `Origin` with every POST, and every read or write of keys is a POST. Other HTTP clients normally
  /// omit the header.
  var isFromForeignPage: Bool {
    headers.values(of: "origin").contains { !isOwn(origin: $0.lowercased()) }
  }

  private func isOwn(origin: String) -> Bool {
    guard let host = headers["host"]?.lowercased(), origin == "\(isEncrypted ? "https" : "http")://\(host)" else {
      return false
    }
    // With TLS the browser has checked the name against the node's certificate.
    if isEncrypted { return true }
    // Without TLS, accept only local host names. An attacker could point their own name at this machine (DNS
    // rebinding).
    guard let local else { return false }
    return ["\(local)", "localhost:\(local.port)", "127.0.0.1:\(local.port)"].contains(host)
  }
}
