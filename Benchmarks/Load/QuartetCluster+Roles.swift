import QuartetNetwork

extension QuartetCluster {
  /// From now on clients show a service's certificate. The right that lets them write comes after all those of a
  /// built-in role, so that each check has a list to go through.
  mutating func becomeService() throws {
    let (quartet, cluster) = (try System.ownDirectory + "/quartet", ["--cluster", "\(directory)/cluster.json"])
    let commands = [
      ["cert", "service", "load", "--authority", "\(directory)/tls/a"],
      ["role", "set", "load", "delete-ranges:*:", "read:system:"] + cluster,
      [
        "grant", "administrators/person/developer", "administrator", "a/service/load", "call-handling",
        "a/service/load", "load",
      ] + cluster,
    ]
    for words in commands { _ = try Children.all.output([quartet] + words, log: "\(directory)/roles.log") }
    tls = TLSFiles(certificate: "\(directory)/tls/a/load/service.pem")
  }
}
