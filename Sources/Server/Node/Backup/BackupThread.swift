import QuartetBackup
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
  /// The writer's memory is kept here.
  let dataDirectory: String
  let queue: BlockingQueue<Job>
  let mailbox: Mailbox<ReactorMessage>
  let readers: ReaderPool
  let log: NodeLog

  func run() {
    let files = PosixFiles()
    var saved = WriterMemory(readFrom: dataDirectory, files)
    var writer: BackupWriter?
    while let job = queue.takeFirst() {
      let present = writer ?? BackupWriter(setting(job.cluster), files: files, memory: saved)
      writer = present
      let (progress, problem) = present.step(job.tasks) { readers.spare(of: $0) as? any RowExporter }
      // A full disk must not stop the backups. The next step tries again.
      if present.memory != saved, (try? present.memory.write(to: dataDirectory, files)) != nil {
        saved = present.memory
      }
      mailbox.put(.backedUp(progress, problem: problem, lossNoticed: present.memory.lossNoticed))
    }
  }

  private func setting(_ cluster: Identifier) -> BackupWriter.Setting {
    var setting = BackupWriter.Setting(
      repository: settings.directory, cluster: cluster, writer: name, certificates: settings.certificates)
    setting.baseInterval = settings.baseInterval
    setting.note = { log.info($0) }
    return setting
  }
}
