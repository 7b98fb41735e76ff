package import QuartetBase

extension HostAndPort {
  /// Whether one machine cannot listen at both addresses. Port 0 lets the system choose, so it conflicts with nothing.
  package func conflicts(with other: HostAndPort) -> Bool {
    port != 0 && port == other.port && (includes(other) || other.includes(self))
  }

  /// A listener at `[::]` also takes IPv4 connections, but one at `0.0.0.0` takes no IPv6 connections.
  private func includes(_ other: HostAndPort) -> Bool {
    host == "::" || (host == "0.0.0.0" && !other.host.contains(":")) || canonicalHost == other.canonicalHost
  }

  private var canonicalHost: String { host == "localhost" ? "127.0.0.1" : host.lowercased() }
}
