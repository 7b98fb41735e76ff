import Glibc
import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetTopology

/// The thread that checks the node's files, disk and memory once a second. Any of its calls may hang with the disk.
struct UsageThread {
  let stores: any NodeStore
  let context: NodeContext
  let waker: Waker
  let mailbox: Mailbox<ReactorMessage>

  private var lowSpaceBytes: UInt64 { UInt64(context.configuration.storage.lowSpaceBytes) }

  func run() {
    var forecast = SpaceForecast(lowSpaceBytes: lowSpaceBytes, at: Clock.now())
    while !waker.isStopping {
      var usage = UsageGauge.Usage()
      let check: (missing: [String], failure: StorageError?) = stores.checkFiles()
      let headers: (overwritten: [String], failure: StorageError?) = stores.checkHeaders()
      usage.missingFiles = Set(check.missing + headers.overwritten).sorted()
      if !headers.overwritten.isEmpty { context.warnings.report(NodeWarnings.overwritten(headers.overwritten)) }
      if let failure = headers.failure, case .io(EIO, _) = failure {
        // A read that the disk fails stops the node, whichever thread made it.
        mailbox.put(.storageFailed(StorageFailure(failure, of: "data file")))
      } else if let failure = check.failure ?? headers.failure {
        context.warnings.report("cannot check that its data files exist: \(failure)")
      }
      do throws(StorageError) {
        let disk: (free: UInt64, used: UInt64, files: [String: UInt64]) = try stores.diskUsage()
        usage.free = disk.free
        usage.used = disk.used
        usage.files = disk.files
        usage.fullIn = forecast.timeLeft(free: disk.free, at: Clock.now())
      } catch {
        if check.missing.isEmpty { context.warnings.report("cannot measure its disk's free space: \(error)") }
      }
      usage.memory = UsageGauge.residentBytes()
      usage.openFiles = OpenFiles.count
      usage.freeInodes = freeInodes
      usage.snapshotProgress = stores.snapshotProgress
      context.usage.store(usage)
      if let free = usage.freeInodes, free < NodeWarnings.inodesMin { context.warnings.report(NodeWarnings.inodes) }
      askForSpace(free: usage.free)
      context.tls?.reloadCertificates()
      Pause.untilStopping(waker, for: .seconds(1))
    }
  }

  /// It is nil on file systems without a fixed number of inodes, such as Btrfs.
  private var freeInodes: UInt64? {
    var volume = statvfs()
    guard statvfs(context.configuration.dataDirectory, &volume) == 0, volume.f_files > 0 else { return nil }
    return UInt64(volume.f_favail)
  }

  private func askForSpace(free: UInt64?) {
    let gauge: DiskGauge = context.gauge
    // The log thread looks for room only when it has work.
    if gauge.lacksReserve, !gauge.isFull { context.logQueue.put(.takeReserve) }
    // This begins well above the mark, so that free pages inside the files never keep a node low.
    guard let free, free <= 2 * lowSpaceBytes else { return }
    // A thread that waits for space takes nothing from its queue, which must not grow without end.
    if !gauge.isFull || context.logQueue.count == 0 { context.logQueue.put(.releaseSpace) }
    if !gauge.isFull { context.stateQueue.put(.releaseSpace) }
  }
}
