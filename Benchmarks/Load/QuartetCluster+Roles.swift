import QuartetNetwork

extension QuartetCluster {
  /// From now on clients show a service's certificate. The right that lets them write comes after all those of a
  /// built-in role, so that each check has a list to go through.
  mutating func becomeService() throws {
    try administer([
      ["cert", "service", "load", "--authority", "\(directory)/tls/a"],
      // The share is checked, but the load never meets it.
      ["role", "set", "load", "delete-ranges:*:", "read:system:", "--kib-per-second", "1000000"] + clusterOption,
      [
        "grant", "administrators/person/developer", "administrator", "a/service/load", "call-handling",
        "a/service/load", "load", "administrators/service/serve", "serve",
      ] + clusterOption,
    ])
    tls = TLSFiles(certificate: "\(directory)/tls/a/load/service.pem")
  }

  /// From now on clients are a control room with the standard share. Returns the key of a booking service.
  mutating func becomeControlRoom() throws -> TLSFiles {
    try administer([
      ["cert", "service", "room", "--authority", "\(directory)/tls/a"],
      ["cert", "service", "booking", "--authority", "\(directory)/tls/b"],
      // The standard share of remembered requests would take ten minutes to fill.
      ["role", "set", "forgetful", "--remembered", "100"] + clusterOption,
      [
        "grant", "administrators/person/developer", "administrator", "a/service/room", "call-handling",
        "a/service/room", "dispatch", StolenKey.name, "booking", StolenKey.name, "forgetful",
      ] + clusterOption,
    ])
    tls = TLSFiles(certificate: "\(directory)/tls/a/room/service.pem")
    return TLSFiles(certificate: "\(directory)/tls/b/booking/service.pem")
  }

  /// Makes a token for the FHIR servers, which take no certificates over plain HTTP.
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
