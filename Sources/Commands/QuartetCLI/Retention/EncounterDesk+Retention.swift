import Glibc
import QuartetBase
import QuartetEncounters
import QuartetNetwork
import QuartetOperating
import QuartetRetention
import QuartetStorage

/// Options and arguments shared by the commands that archive and erase.
enum RetentionOptions {
  static let key: OptionSpec = OptionSpec(
    "--key", "FILE[,FILE]", "The archive's private key. Earlier keys follow it after commas.")
  static let plan: OptionSpec = OptionSpec("--plan", nil, "Show what it would do, and change nothing.")
  static let yes: OptionSpec = OptionSpec("--yes", nil, "Do not ask for confirmation.")
  static let user: OptionSpec = OptionSpec(
    "--user", "ID", "The user, for the audit trail. Default: the certificate's name.")

  static func directories(_ count: ArgumentSpec.Count) -> [ArgumentSpec] {
    [
      ArgumentSpec("DIR", "One supplier's copy of the archive.", count),
      ArgumentSpec("OTHER", "Another supplier's copy.", count),
    ]
  }
}

extension EncounterDesk {
  /// Returns the identity (`Agent`) to write into audit records, including the name in the caller's certificate. The
  /// cluster also stores who wrote each row, but that name does not last: rotating the data key rewrites every row
  /// under the name of whoever ran the rotation.
  func retentionAgent() throws -> Agent {
    var agent: Agent = try agent()
    guard let principal = (try? invocation.credentials())?.name.principal.description else { return agent }
    agent.user = invocation.text("--user") ?? principal
    agent.software = principal
    return agent
  }

  func retention() throws -> RetentionClient {
    RetentionClient(store, as: try retentionAgent(), timeout: try invocation.timeout())
  }

  func archiveStorage(_ directories: [String]) throws -> ArchiveStorage {
    CoreDumps.forbid()
    let keys: [PrivateKey] = try RestoreCommand.keys(invocation)
    guard directories.isEmpty || !keys.isEmpty else {
      throw CommandFailure.usage("--key is needed: specify the archive's key")
    }
    let storage: ArchiveStorage = try ArchiveStorage(
      directories, keys: keys, secrets: indexKeys.keys, files: PosixFiles())
    let identities: [[UInt]] = directories.map { path in
      var status: stat = stat()
      return stat(path, &status) == 0 ? [status.st_dev, status.st_ino] : []
    }
    guard Set(identities).count == directories.count else {
      throw CommandFailure.usage("the two directories are the same: give directories at two different suppliers")
    }
    return storage
  }

  /// Refuses to encrypt archive files to a backup key. Backups hold values that the data keys also encrypt, but archive
  /// files do not, so the backup key alone would then reveal patient data. Unreachable nodes are not checked.
  func requireSeparateKey(for storage: ArchiveStorage) async throws(CommandFailure) {
    guard let hash = storage.writingKeyHash, let connection else { return }
    let view: ClusterView = await ClusterView.ask(connection.client, connection.cluster)
    guard let writer = view.backupWriter(usingKey: hash) else { return }
    throw CommandFailure(
      .badData, "wrongKey",
      "the first key of --key is the backup key of \(writer), and the archive needs a key of its own: see 'Set it up' "
        + "in ARCHIVE.md. If existing files use the backup key, give it after the new key, as in --key NEW,OLD")
  }

  /// Asks for confirmation unless `--yes` is given. Unlike `ConfirmationPrompt.obtain`, it throws if there is no terminal.
  func confirm(_ risk: String) throws(CommandFailure) {
    guard !invocation.has("--yes") else { return }
    guard console.isInteractive, isatty(STDIN_FILENO) == 1 else {
      throw CommandFailure(
        .notApplied, "notConfirmed", "\(risk) Nothing was changed: run it on a terminal, or add --yes")
    }
    try ConfirmationPrompt(risk).obtain(console)
  }

  /// Returns a function that prints progress, at most every 200 ms on a terminal and otherwise once a minute.
  func progressLine() -> (@autoclosure () -> String) -> Void {
    var shown: Moment = Clock.now()
    return { text in
      guard Clock.now() - shown >= .milliseconds(console.isInteractive ? 200 : 60_000) else { return }
      shown = Clock.now()
      console.progress(text(), isMilestone: !console.isInteractive)
    }
  }

  /// Runs a job that spans many transactions. An interruption is reported as "partly done" with advice to rerun, so
  /// that the user does not assume that nothing was changed.
  func resumable<Report>(_ job: () async throws -> Report) async throws(CommandFailure) -> Report {
    defer { console.clearProgress() }
    do { return try await job() } catch let interruption as JobInterruptedError {
      var failure: CommandFailure = CommandFailure(interruption.cause)
      failure.exit = .partly
      failure.outcome = .unknown
      failure.message += "; the operation may be partly done: run the command again to finish it"
      throw failure
    } catch {
      throw CommandFailure(error)
    }
  }
}
