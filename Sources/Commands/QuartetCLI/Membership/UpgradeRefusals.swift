import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetOperating
import QuartetRights
import QuartetWire

/// Lists what works with the nodes of 0.8.0 and would be refused by this version, each with its fix.
enum UpgradeRefusals {
  static func all(in record: ClusterRecord, _ client: QuartetClient) async -> [String] {
    guard client.usesTLS, record.view.hasOlderNodes else { return [] }
    let unbound: [Nation] = await KeyBindings(client).unbound
    var lines: [String] = ofAccess(
      record.rows, seen: CredentialList(record.view, rows: record.rows, issuers: [:], at: Clock.wall()))
    if (1..<Nation.allCases.count).contains(unbound.count) {
      lines.append("patients in \(WriteProblem.list(unbound.map(\.description))): \(KeyBindings.bindingAdvice)")
    }
    return lines
  }

  private static func ofAccess(_ rows: ControlRows, seen: CredentialList) -> [String] {
    var lines: [String] = []
    if rows.grants.isEmpty {
      let names: Set<String> = Set(seen.credentials.filter { [.service, .person].contains($0.kind) }.map(\.name))
      lines.append(
        "every certificate but an administrator's, because no roles are granted. Run 'quartet rules export', and then "
          + "one 'quartet grant' that makes you an administrator and gives each caller its role"
          + (names.isEmpty ? "" : ". The nodes have seen \(WriteProblem.list(names.sorted()))"))
    }
    let clinical: Set<String> = Set(Role.all(custom: Array(rows.roles.values)).filter(\.isClinical).map(\.name))
    for token in rows.access.lastSecrets where token.expires.milliseconds > Clock.wall().milliseconds {
      lines += token.roles.filter(clinical.contains).map { role in
        let grant: String = "quartet grant \(token.principal) \(role)"
        return "the role \(role) of \(token.principal) at a node. Move its holder to a FHIR server, and run "
          + "'\(grant) --serve' and '\(grant) --undo'"
      }
    }
    return lines
  }
}

extension ClusterView {
  var hasOlderNodes: Bool { nodes.compactMap(\.status?.version).contains { $0 != Versions.program } }
}
