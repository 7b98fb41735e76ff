import QuartetBase
import QuartetJSON
import QuartetOperating
import QuartetSystem
import QuartetTopology

/// `quartet cluster settings`
enum SettingsCommand {
  static let spec = CommandSpec(
    "settings", "Print a node's settings file from a topology",
    discussion: "Save the output as /etc/quartet/node.conf. The settings expect root.pem, node.pem and node.key in "
      + "/etc/quartet/tls.",
    arguments: [ArgumentSpec("NODE", "The node's name.")],
    options: [OptionSpec("--topology", "FILE", "A topology file that describes the nodes.")],
    examples: [.init("quartet cluster settings wales-1 --topology nodes.topology", "The settings of wales-1.")],
    action: .blocking { invocation in
      guard let path = invocation.text("--topology") else { throw CommandFailure.usage("--topology FILE is missing") }
      let file = try TopologyFile(reading: path)
      guard var text = NodeID(invocation.required(0).lowercased()).flatMap(file.nodeSettings) else {
        let names = WriteProblem.list(file.cluster.nodes.map(\.id.name))
        throw CommandFailure.badData("'\(path)' has no node '\(invocation.required(0))'; it has \(names)")
      }
      text += """

        [tls]
        root = "/etc/quartet/tls/root.pem"
        certificate = "/etc/quartet/tls/node.pem"
        key = "/etc/quartet/tls/node.key"

        """
      let deployment = file.deployment
      if let directory = NodeID(invocation.required(0).lowercased()).flatMap({ deployment.backups[$0] }) {
        text += "\n[backup]\ndirectory = \(SettingsValue.text(directory))\ncertificate = \"/etc/quartet/backup.pem\"\n"
      }
      if invocation.isJSON {
        invocation.console.json([
          "settings": .string(text), "domain": deployment.domain.map { .string($0) } ?? .null,
          "administrators": .array(deployment.administrators.map { .string($0) }),
          "servers": .array(deployment.servers.map { .string($0) }),
          "monitor": deployment.monitor.map { .string($0) } ?? .null,
        ])
      } else {
        invocation.console.write(text)
      }
      return .ok
    })
}

extension TopologyFile {
  init(reading path: String) throws {
    let bytes: [UInt8]
    do {
      bytes = try LocalFiles.contents(of: path, limit: 4 << 20)
    } catch {
      throw CommandFailure(error).adding("Give the path of a topology file, which has a [[node]] table for each node")
    }
    do { try self.init(parsing: bytes) } catch { throw CommandFailure.badData("'\(path)':\n\(error)") }
  }
}
