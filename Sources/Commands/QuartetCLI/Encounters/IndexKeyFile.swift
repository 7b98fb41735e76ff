import QuartetBase
import QuartetEncounters
import Glibc
import QuartetNetwork
import QuartetOperating

/// The secret keys of indexes, out of a file that whoever runs the services keeps; see 'quartet help index-keys'.
struct IndexKeyFile: Sendable {
  let keys: IndexKeys
  /// Nil: the keys are those for development.
  let path: String?
  /// False if neither the option nor the variable names any keys.
  let isNamed: Bool

  static let option = OptionSpec(
    "--index-keys", "FILE", "The file of index and data keys. Default: $QUARTET_INDEX_KEYS; see 'quartet help index-keys'.")

  /// Said where the rows of a whole store are judged or made, so that nobody takes development's keys for secret ones.
  static let notice =
    "the public development index keys are in use: see 'quartet help index-keys' before storing real patients"

  private static func name(in invocation: Invocation) -> String? {
    let variable = getenv(IndexKeys.variable).map { String(cString: $0) } ?? ""
    return invocation.text("--index-keys") ?? (variable.isEmpty ? nil : variable)
  }

  static func path(in invocation: Invocation) -> String? {
    name(in: invocation).flatMap { $0 == IndexKeys.developmentName ? nil : $0 }
  }

  /// The keys for a command that connects to a cluster. With TLS, the public development keys must be asked for by name.
  init(_ invocation: Invocation, cluster: ClusterFile?, usesTLS: Bool) throws(CommandFailure) {
    try self.init(invocation, isSecret: usesTLS)
    if usesTLS, let path, !keys.data.isStated { throw .badData("\(path) \(IndexKeys.missingDataText)") }
    guard usesTLS, !isNamed, cluster?.usesDevelopmentKeys != true else { return }
    throw .usage(
      "a cluster with TLS needs its key file: give --index-keys FILE, or set $\(IndexKeys.variable). "
        + "For a cluster without real patients, give --index-keys \(IndexKeys.developmentName)")
  }

  /// The keys for work on local files, which sends nothing to a cluster.
  /// - Parameter isSecret: whether to refuse a file that other users can read.
  init(_ invocation: Invocation, isSecret: Bool = true) throws(CommandFailure) {
    let path = Self.path(in: invocation)
    self.path = path
    isNamed = Self.name(in: invocation) != nil
    guard let path else {
      keys = .development
      return
    }
    // The keys can never be changed, so no limit that somebody forgot to set may let them into a dump.
    CoreDumps.forbid()
    keys = try Self.read(try Self.contents(of: path, isSecret: isSecret), path)
  }

  static func contents(of path: String, isSecret: Bool) throws(CommandFailure) -> [UInt8] {
    do { return try SmallFileContents(path, isSecret: isSecret).bytes } catch { throw .badData("\(error)") }
  }

  /// Nothing of the file is repeated in an error.
  static func read(_ bytes: [UInt8], _ path: String) throws(CommandFailure) -> IndexKeys {
    do throws(KeyFileError) {
      return try IndexKeys(file: bytes)
    } catch {
      throw .badData("\(path): \(error)")
    }
  }
}
