import QuartetBackup
import QuartetBase
import QuartetNetwork
import QuartetRestore
import QuartetStorage
import QuartetSystem
import QuartetTopology

/// Implements the `--backup` and `--restored` options of `quartet dev`.
struct DevBackups: Sendable {
  /// The absolute paths given by `--backup` and `--restored`.
  let repository: String?
  let restored: String?
  private let layout: DevLayout

  init(_ invocation: Invocation, _ layout: DevLayout) throws {
    self.layout = layout
    repository = try invocation.text("--backup").map(LocalFiles.absolute)
    restored = try invocation.text("--restored").map(LocalFiles.absolute)
    if let repository, !LocalFiles.exists(repository), let refusal = ArchiveError.objectStorage(repository) {
      throw refusal
    }
    if let restored,
      let missing = RestoreJob.keyspaces.map(RestoreJob.fileName).first(where: {
        !LocalFiles.exists("\(restored)/\($0)")
      }
      )
    {
      throw CommandFailure.badData(
        "'\(restored)' has no \(missing): name the directory that 'quartet restore --into' has made")
    }
  }

  var restoredHasHadTLS: Bool {
    get throws {
      try restored.map { try RestoredStateFile.hasHadTLS(RestoreJob.keyspaces, in: $0, files: PosixFiles()) } ?? false
    }
  }

  var key: String { "\(layout.directory)/backup.key" }
  private var certificate: String { "\(layout.directory)/backup.pem" }

  /// Returns the `[backup]` section of a node's settings file, or "" if the node writes no backups. The writers are one
  /// node of each of the first two suppliers.
  func settings(of node: NodeDescription, among nodes: [NodeDescription]) -> String {
    let writers = [nodes.first, nodes.first { $0.supplier != nodes.first?.supplier }]
    guard let repository, writers.contains(node) else { return "" }
    return
      "\n[backup]\ndirectory = \(SettingsValue.text(repository))\ncertificate = \(SettingsValue.text(certificate))\n"
  }

  /// Copies restored state files into the data directories, and creates the backup directory and key pair. An existing
  /// key is kept, because earlier backups need it.
  func prepare(for nodes: [NodeDescription]) throws {
    if let restored {
      if let used = nodes.map({ layout.data($0.id.name) }).first(where: RestoreJob.isNodeDirectory) {
        throw CommandFailure.usage(
          "'\(used)' has data already: choose another --data, remove it with --fresh, or omit --restored to keep using it"
        )
      }
      for node in nodes { try RestoreJob.copyStates(from: restored, to: layout.data(node.id.name)) }
    }
    guard let repository else { return }
    try LocalFiles.makeDirectory(repository)
    guard !LocalFiles.exists(key) || !LocalFiles.exists(certificate) else { return }
    let pair = try EncryptionRecipients.makePair(key: LocalFiles.exists(key) ? try PrivateKey(path: key) : nil)
    if !LocalFiles.exists(key) { try LocalFiles.createSecret(key, with: pair.key.pem) }
    try LocalFiles.replace(certificate, with: pair.certificate.pem)
  }
}
