import Glibc
import QuartetBase
import QuartetCLI
import QuartetNetwork
import QuartetNode
import QuartetRig
import QuartetStorage
import QuartetTopology

/// A node whose disk loses power and fails as its settings ask, and whose clock is wrong.
enum DrillNode {
  static func start(_ configuration: NodeConfiguration) throws -> RunningNode {
    Allocator.keepMemory()
    let ahead = clockAhead
    let server = try NodeServer.start(configuration, storage: storage) {
      WallTime(milliseconds: Clock.wall().milliseconds + ahead * 1_000)
    }
    return RunningNode(stop: { server.stop() }, wait: { server.wait() }, noteHangUp: { server.noteHangUp() })
  }

  private static let storage = NodeStorage { configuration, warn in
    var files: any Files =
      configuration.storage.powerLossVFS ? PowerLossFiles(syncIsNoop: syncIsNoop) : PosixFiles()
    if let faultFile = configuration.storage.faultFile {
      warn("a drill: the disk fails as \(faultFile) says")
      files = FaultFiles(files, faultFile: faultFile, report: warn)
    }
    return try NodeStorage.openStores(configuration, on: files, warn: warn)
  }

  /// Seconds by which the environment sets the node's clock fast, or, below zero, slow.
  private static var clockAhead: Int64 { getenv("QUARTET_CLOCK_AHEAD").flatMap { Int64(String(cString: $0)) } ?? 0 }

  /// With this in the environment disks say that they have synced and have not, and tests of durability must find losses.
  private static var syncIsNoop: Bool { getenv("QUARTET_SYNC_IS_NOOP").map { String(cString: $0) == "1" } ?? false }
}
