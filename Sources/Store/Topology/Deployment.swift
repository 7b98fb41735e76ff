public import QuartetBase

/// What a topology file says about the people and machines around the nodes. `quartet-deploy up` sets these up.
public struct Deployment: Hashable, Sendable {
  /// The domain under which the certificates are named.
  public let domain: String?
  /// The administrators' names. The first is the one whose certificate the timers use.
  public let administrators: [String]
  /// The host names of the FHIR servers.
  public let servers: [String]
  /// The host name of the machine with Prometheus.
  public let monitor: String?
  /// The backup repository of each node that writes backups.
  public private(set) var backups: [NodeID: String] = [:]

  static let knobs: [Knob] = [
    Knob("domain", .text, .off(example: .text("encounters.example")), "The domain under which certificates are named."),
    Knob(
      "administrators", .text, .off(example: .text("on-call, deputy")),
      "The administrators' names, comma-separated. Name two, so that one can revoke the other."),
    Knob(
      "servers", .text, .off(example: .text("fhir-1.example.org, fhir-2.example.org")),
      "The host names of the FHIR servers, comma-separated."),
    Knob("monitor", .text, .off(example: .text("monitor.example.org")), "The host name of the Prometheus machine."),
  ]

  static let backupKnob: Knob = Knob(
    "backups", .path, .off(example: .text("/var/lib/quartet-backup/repository")),
    "The directory to which the node writes backups. Give one to two nodes of different suppliers.")

  init(_ table: CheckedSettings.Table, nodes: [CheckedSettings.Table], problems: inout [SettingsProblem]) {
    // These names become file names and arguments of ssh.
    func names(_ key: String, atMost limit: Int = .max) -> [String] {
      let text: String = table.optionalText(key)?.lowercased() ?? ""
      let names: [String] = text.split { $0 == "," || $0 == ";" || $0.isWhitespace }.map(String.init)
      let areValid: Bool = names.allSatisfy { Principal.isPart($0) && $0.first != "-" && $0.first != "." }
      if !areValid || names.count > limit || Set(names).count < names.count {
        let what: String = "\(key) must be \(limit == 1 ? "one name" : "a list of different names")"
        let mend: String = "use only letters, digits, '-', '_' and '.' in a name"
        problems.append(SettingsProblem(line: table.line(of: key), .relation(what: what, mend: mend)))
      }
      return names
    }
    domain = names("domain", atMost: 1).first
    administrators = names("administrators")
    servers = names("servers")
    monitor = names("monitor", atMost: 1).first
    for node in nodes { backups[node.nodeName("name")] = node.optionalText("backups") }
  }
}
