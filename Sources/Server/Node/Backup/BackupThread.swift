import QuartetBackup
import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetStorage
import QuartetTopology

/// The thread that writes backups. Backup storage may hang indefinitely, so nothing waits for this thread, even at
/// shutdown.
struct BackupThread {
  struct Job: Sendable {
    let cluster: Identifier
    let tasks: [BackupPace.Task]
  }

  let settings: NodeConfiguration.Backup
  let name: String
  /// The node's data directory, where the backup writer's state (`SavedBackupProgress`) is saved across restarts.
  let dataDirectory: String
  let queue: BlockingQueue<Job>
  let mailbox: Mailbox<ReactorMessage>
  let readers: ReaderPool
  let log: NodeLog
  let warnings: LastingWarnings

  func run() {
    let files = PosixFiles()
    var saved = SavedBackupProgress(readFrom: dataDirectory, files, warn: warnings.report)
    var writer: BackupWriter?
    while let job = queue.takeFirst() {
      let present = writer ?? BackupWriter(setting(job.cluster), files: files, memory: saved)
      writer = present
      let (progress, problem) = present.step(job.tasks) { readers.spare(of: $0) as? any RowExporter }
      // A full disk must not stop backups. The next step retries.
      do throws(StorageError) {
        if present.memory != saved { try present.memory.write(to: dataDirectory, files) }
        saved = present.memory
      } catch { warnings.report("cannot save the progress of its backups: \(error)") }
      mailbox.put(.backedUp(progress, problem: problem, lossNoticed: present.memory.lossNoticed))
    }
  }

  private func setting(_ cluster: Identifier) -> BackupWriter.WriterConfiguration {
    var setting = BackupWriter.WriterConfiguration(
      repository: settings.directory, cluster: cluster, writer: name, certificates: settings.certificates)
    setting.baseInterval = settings.baseInterval
    setting.note = { log.info($0) }
    setting.warn = warnings.report
    return setting
  }
}
