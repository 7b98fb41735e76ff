package import QuartetBase

extension Certificate {
  /// Warns if the node's certificate does not cover its HTTP address. Nodes and Swift clients verify a certificate by
  /// node name, so only HTTP clients would notice an outdated address.
  /// - Parameter certified: the certificate's IP addresses and DNS names. If there are none, it is not meant for HTTP
  ///   clients.
  package static func addressWarning(having certified: [String], lacks http: HostAndPort) -> String? {
    let host = http.host.lowercased().split(separator: ".").joined(separator: ".")
    let wildcard = "*" + host.drop { $0 != "." }
    // Compare the canonical form too, because an IPv6 address has several spellings.
    let literal = try? Address(host: host, port: 0).canonical.host
    guard !http.isWildcard, !certified.contains(where: { [host, wildcard, literal].contains($0.lowercased()) }),
      // Do not warn if the node has an IP address and the certificate lists only DNS names. Clients may reach the node
      // by a name that it does not know.
      certified.contains(where: { http.isName || !HostAndPort.isName($0) })
    else { return nil }
    return "the node's certificate is for \(certified.joined(separator: ", ")), so HTTP clients refuse it at \(host): "
      + "renew it with 'quartet cert node --address \(host)'"
  }
}
