import Glibc
import QuartetBase
import QuartetCLI
import QuartetNetwork
import QuartetNode
import QuartetRig
import QuartetStorage
import QuartetTopology

/// Starts a node with fault injection: power loss and disk errors from its settings, and clock skew from the
/// environment.
enum DrillNode {
  static func start(_ configuration: NodeConfiguration) throws -> RunningNode {
    Allocator.keepMemory()
    let ahead = clockAhead
    let server = try NodeServer.start(configuration, storage: storage) {
      WallTime(milliseconds: Clock.wall().milliseconds + ahead * 1_000)
    }
    return RunningNode(
      stop: { server.stop() }, wait: { server.wait() }, reloadLogLevel: { server.reloadLogLevel(from: $0) })
  }

  private static let storage = NodeStorage { configuration, warn in
    var files: any Files =
      configuration.storage.powerLossVFS ? PowerLossFiles(syncIsNoop: syncIsNoop) : PosixFiles()
    if let faultFile = configuration.storage.faultFile {
      warn("this is a drill: injecting the disk faults listed in \(faultFile)")
      files = FaultFiles(files, faultFile: faultFile, report: warn)
    }
    return try NodeStorage.openStores(configuration, on: files, warn: warn)
  }

  /// The offset of the node's wall clock in seconds. A negative value sets it back.
  private static var clockAhead: Int64 { getenv("QUARTET_CLOCK_AHEAD").flatMap { Int64(String(cString: $0)) } ?? 0 }

  /// True if fsync should report success without syncing. Durability tests use this to prove that they detect lost
  /// writes.
  private static var syncIsNoop: Bool { getenv("QUARTET_SYNC_IS_NOOP").map { String(cString: $0) == "1" } ?? false }
}
