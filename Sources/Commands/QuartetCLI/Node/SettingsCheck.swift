import QuartetBackup
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetStorage
import QuartetSystem
import QuartetTopology

/// `quartet node --check`. It opens neither the data directory nor a port, so the node may be running.
enum SettingsCheck {
  static func run(_ configuration: NodeConfiguration, at path: String, _ invocation: Invocation) throws -> ExitCode {
    var warnings: [String] = []
    do throws(TLSError) {
      if let files = configuration.tls { warnings += try check(files, of: configuration.advertised) }
      for file in configuration.backup?.certificates(for: "system") ?? [] { _ = try Certificate.all(in: file) }
    } catch {
      throw CommandFailure.badData("'\(path)' names a file that cannot be used: \(error)")
    }
    if let directory = configuration.backup?.directory, !LocalFiles.exists(directory) {
      if let refusal = ArchiveError.objectStorage(directory) { throw CommandFailure.badData(refusal.description) }
      warnings.append("the backup directory '\(directory)' is missing: mount its storage, or create it")
    }
    warnings += DataDirectoryCheck.warnings(data: configuration.dataDirectory, backups: configuration.backup?.directory)
    if let history = configuration.history, history < .seconds(86_400) {
      warnings.append("[retention] keeps only \(Quantities.text(history)) of history. The unit m means minutes")
    }
    if !invocation.isJSON {
      for warning in warnings { invocation.console.warn(warning) }
    }
    return invocation.report(
      ["node": .string(configuration.node.id.name), "warnings": .array(warnings.map { .string($0) })],
      ["'\(path)' has valid settings for node \(configuration.node.id)."])
  }

  /// Validates the node's TLS files, and returns warnings. An expired certificate is an error: the node would
  /// start with it, but no peer would accept the node.
  private static func check(_ files: NodeConfiguration.TLS, of node: NodeDescription) throws(TLSError) -> [String] {
    let credentials = try TLSCredentials(TLSFiles(root: files.root, certificate: files.certificate, key: files.key))
    let mismatch = credentials.name.mismatch(node: node.id.name, nation: "\(node.nation)", supplier: node.supplier.name)
    if let mismatch { throw TLSError("'\(files.certificate)' does not match the settings: \(mismatch)") }
    let chain: [Certificate] = try credentials.context.verify()
    let expiries: [String] = chain.compactMap { certificate in
      certificate.validity.warning(at: Clock.wall()).map { "\(certificate.title) \($0)" }
    }
    let address: String? = HostAndPort(node.httpAddress).flatMap {
      Certificate.addressWarning(having: chain[0].addresses, lacks: $0)
    }
    return expiries + [address].compactMap(\.self)
  }
}
