import QuartetBase
import Glibc
import QuartetRig
import QuartetSQLite
import QuartetStorage
import QuartetSystem
import Synchronization

private let nextNumber = Atomic(0)

/// A name that no other test of this process uses.
func uniqueName(_ prefix: String) -> String { "\(prefix)-\(nextNumber.add(1, ordering: .relaxed).newValue)" }

/// The disks that Storage has: one contract for all.
enum DiskKind: String, CaseIterable, Sendable {
  case posix
  case powerLoss
  case memory

  func make() -> any Files {
    switch self {
    case .posix: PosixFiles()
    case .powerLoss: PowerLossFiles()
    case .memory: MemoryFiles()
    }
  }
}

/// The output of a shell command, and its exit status.
func shell(_ command: String) -> (text: String, status: Int32) {
  guard let pipe = popen("(\(command)) 2>&1", "r") else { return ("", -1) }
  let text = (try? LocalFiles.contents(fileno(pipe), named: "a pipe", limit: 64 << 20)) ?? []
  return (String(decoding: text, as: UTF8.self), pclose(pipe))
}
