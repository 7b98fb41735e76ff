import QuartetHTTP
import QuartetNetwork

extension FHIRServer.Settings {
  /// Returns this server's base URL as the caller sees it. Throws if `Origin` or `Host` is foreign, so that another
  /// site's page cannot call the server, either directly or through DNS rebinding.
  /// - Parameter proxies: the sign-in proxies, whose pages may call this server.
  func address(seenBy request: HTTPRequest, proxies: [FailoverServer] = []) throws(Problem) -> String {
    let host = request.headers["host"]?.lowercased() ?? ""
    let scheme = request.isEncrypted ? "https" : "http"
    // Fast path: most callers are programs that send no `Origin`, and whose `Host` is the address that they connected
    // to.
    if request.headers["origin"] == nil, host == request.local?.description { return url ?? "\(scheme)://\(host)" }
    var hosts = ["\(address)"]
    if let local = request.local { hosts += ["\(local)"] + (local.isLoopback ? ["localhost:\(local.port)"] : []) }
    let asked = Self.origin(of: "\(scheme)://\(host)")
    // Compare using the public URL's scheme, because a proxy may, for example, accept HTTPS and forward plain HTTP.
    let isPublic = url.map { Self.origin(of: $0) == Self.origin(of: "\($0.prefix { $0 != ":" })://\(host)") } ?? false
    guard !host.contains("/"), isPublic || hosts.contains(where: { Self.origin(of: "\(scheme)://\($0)") == asked })
    else {
      throw Problem(
        HTTPStatus(421), "foreign-host",
        "the 'Host' header does not match this server's address: to use that name, start the server with --url")
    }
    let own = [asked, url.map(Self.origin)]
    let others: [FailoverServer] = otherServers + proxies
    guard
      request.headers.values(of: "origin").allSatisfy({ own.contains(Self.origin(of: $0)) || others.trusts($0) })
    else { throw Problem(.forbidden, "foreign-origin", "pages of other sites may not call this server") }
    return url ?? "\(scheme)://\(host)"
  }

  /// Returns a URL without its path and its scheme's usual port, as browsers write it in the header `Origin`.
  private static func origin(of url: String) -> String {
    let origin = url.lowercased().split(separator: "/").prefix(2).joined(separator: "//")
    let usualPort = origin.hasPrefix("https:") ? ":443" : ":80"
    return origin.hasSuffix(usualPort) ? String(origin.dropLast(usualPort.count)) : origin
  }
}
