import QuartetNetwork

extension QuartetCluster {
  /// Makes clients that are created after this call authenticate as a service, so that their permissions are checked.
  /// The service gets the built-in role `call-handling` ahead of the role that allows the benchmark's writes. So the
  /// measurement includes the cost of searching a realistic list of permissions.
  mutating func becomeService() throws {
    try administer([
      ["cert", "service", "load", "--authority", "\(directory)/tls/a"],
      // The write quota is so high that the load never exceeds it, although it is still checked.
      ["role", "set", "load", "delete-ranges:*:", "read:system:", "--kib-per-second", "1000000"] + clusterOption,
      [
        "grant", "administrators/person/developer", "administrator", "a/service/load", "call-handling",
        "a/service/load", "load", "administrators/service/serve", "serve",
      ] + clusterOption,
    ])
    tls = TLSFiles(certificate: "\(directory)/tls/a/load/service.pem")
  }

  /// Makes later clients act as an ambulance control room with the default quotas. Also creates a booking service, and
  /// returns its TLS files.
  mutating func becomeControlRoom() throws -> TLSFiles {
    try administer([
      ["cert", "service", "room", "--authority", "\(directory)/tls/a"],
      ["cert", "service", "booking", "--authority", "\(directory)/tls/b"],
      // Lower the quota of idempotency keys, because the default would take ten minutes to exhaust.
      ["role", "set", "forgetful", "--remembered", "100"] + clusterOption,
      [
        "grant", "administrators/person/developer", "administrator", "a/service/room", "call-handling",
        "a/service/room", "dispatch", StolenKey.name, "booking", StolenKey.name, "forgetful",
      ] + clusterOption,
    ])
    tls = TLSFiles(certificate: "\(directory)/tls/a/room/service.pem")
    return TLSFiles(certificate: "\(directory)/tls/b/booking/service.pem")
  }

  /// Creates a bearer token for the local FHIR servers. They use plain HTTP, so a client certificate cannot be used.
  func createToken() throws -> String {
    let words = ["token", "create", "load", "--role", "call-handling,dispatch", "--serve", "--supplier", "A"]
    let output = try Children.all.output(
      [try Self.program("quartet")] + words + clusterOption, log: "\(directory)/roles.log")
    return output.filter { !$0.isWhitespace }
  }

  private var clusterOption: [String] { ["--cluster", "\(directory)/cluster.json"] }

  private func administer(_ commands: [[String]]) throws {
    let quartet = try System.ownDirectory + "/quartet"
    for words in commands { _ = try Children.all.output([quartet] + words, log: "\(directory)/roles.log") }
  }
}
