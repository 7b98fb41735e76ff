import QuartetArchive
import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetStorage
import QuartetTopology

/// The thread that writes backups. Its storage may hang for ever, so nothing waits for it, not even a stop.
struct BackupThread {
  struct Job: Sendable {
    let cluster: Identifier
    let tasks: [BackupPace.Task]
  }

  let settings: NodeConfiguration.Backup
  let name: String
  let queue: BlockingQueue<Job>
  let mailbox: Mailbox<ReactorMessage>
  let readers: ReaderPool
  let log: NodeLog

  func run() {
    var writer: BackupWriter?
    while let job = queue.takeFirst() {
      let present = writer ?? makeWriter(job.cluster)
      writer = present
      let (progress, problem) = present.step(job.tasks) { readers.spare(of: $0) as? any RowExporter }
      mailbox.put(.backedUp(progress, problem: problem))
    }
  }

  private func makeWriter(_ cluster: Identifier) -> BackupWriter {
    var setting = BackupWriter.Setting(
      repository: settings.directory, cluster: cluster, writer: name, certificates: settings.certificates)
    setting.baseInterval = settings.baseInterval
    setting.note = { log.info($0) }
    return BackupWriter(setting, files: PosixFiles())
  }
}
