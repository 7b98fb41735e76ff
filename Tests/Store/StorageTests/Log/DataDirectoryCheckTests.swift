import Glibc
import QuartetBase
import QuartetStorage
import QuartetSystem
import QuartetTestSupport
import Testing

@Suite("Mistakes in the place of a data directory")
struct DataDirectoryCheckTests {
  @Test("A directory in memory gets a warning, also before it exists")
  func inMemory() {
    #expect(DataDirectoryCheck.warnings(data: "/dev/shm/quartet/new", backups: nil).joined().contains("(tmpfs)"))
    #expect(DataDirectoryCheck.warnings(data: "/var/lib/quartet/new", backups: nil) == [])
  }

  @Test(
    "Backups get a warning only inside the data directory",
    arguments: [("/var/lib/q", true), ("/var/lib/q/backups", true), ("/var/lib/q-backups", false), ("/var/lib", false)])
  func backups(directory: String, isInside: Bool) {
    #expect(DataDirectoryCheck.warnings(data: "/var/lib/q", backups: directory).count == (isInside ? 1 : 0))
  }

  @Test("A directory in systemd's private temporary directory is recognised")
  func privateTemporary() {
    let mounts = [
      "29 1 8:1 / / rw - ext4 /dev/sda1 rw",
      "61 29 8:1 /var/tmp/systemd-private-1f-quartet.service-Ab/tmp /var/tmp rw - ext4 /dev/sda1 rw",
    ]
    for (path, isErased) in [("/var/tmp/q", true), ("/var/tmp", true), ("/var/tmpq", false), ("/var/lib/q", false)] {
      #expect(DataDirectoryCheck.isErasedAtStop(path, mounts: mounts) == isErased, "\(path)")
    }
    #expect(DataDirectoryCheck.ownMounts.contains { $0.contains(" /proc ") })
  }

  @Test("A lack of permission names the file")
  func permission() async {
    await #expect(processExitsWith: .success) {
      // Root may open any file.
      if getuid() == 0 { try #require(setuid(65_534) == 0) }
      let directory = try TemporaryDirectory()
      for name in ["lock", "raft.db"] { try LocalFiles.replace("\(directory.path)/\(name)", with: []) }
      chmod(directory.path + "/raft.db", 0o400)
      let text = DataDirectoryCheck.describe(.io(code: EACCES, what: "open"), in: directory.path)
      #expect(text.contains("cannot read and write '\(directory.path)/raft.db', which belongs to"), "\(text)")
    }
  }
}
