import Glibc
import QuartetBase
import QuartetTestSupport
import Synchronization

@testable import QuartetServerSupport

/// A directory with a hosts file. Each process gets a mount namespace in which that file is the only source of names.
final class NamedHosts: Sendable {
  let directory: String
  private let processes = Mutex<[LabProcess]>([])

  init() throws {
    guard (try? LabFiles.run("unshare", "-rm", "sh", "-c", "mount --bind /etc/hosts /etc/hosts && curl -V")) != nil
    else {
      throw Missing("curl, or the right to make mount namespaces", remedy: "install curl, and run Tests/run as root")
    }
    directory = try LabFiles.temporaryDirectory()
    try LabFiles.write("hosts: files\n", to: "\(directory)/nsswitch.conf")
    try LabFiles.write("", to: "\(directory)/hosts")
  }

  func destroy() {
    for process in processes.withLock({ $0 }) { process.destroy() }
    if Lab.environment("QUARTET_KEEP") == nil { try? LabFiles.remove(directory) }
  }

  /// Overwrites the hosts file in place, padded to a fixed length. The bind mounts refer to its inode, so it cannot be
  /// replaced.
  func setHosts(_ addresses: [String: String]) throws {
    let text = addresses.map { "\($0.value) \($0.key)\n" }.joined()
    let padded = text + String(repeating: "\n", count: 512 - text.utf8.count)
    let descriptor = open("\(directory)/hosts", O_WRONLY | O_CLOEXEC)
    defer { close(descriptor) }
    guard write(descriptor, padded, 512) == 512 else { throw LabFailure("cannot write the hosts file") }
  }

  /// Starts a shell script in the directory. `$quartet` is the program under test.
  func start(_ script: String, log: String) throws -> LabProcess {
    // Hide nscd's socket too, because a running nscd would answer from the host's own name sources.
    let prelude = """
      set -e; cd '\(directory)'
      mount --bind hosts /etc/hosts; mount --bind nsswitch.conf /etc/nsswitch.conf
      if [ -d /var/run/nscd ]; then mount -t tmpfs none /var/run/nscd; fi

      """
    let path = "\(directory)/\(log)"
    let process = try LabProcess(
      ["unshare", "-rm", "sh", "-c", prelude + script], output: path, errors: path,
      environment: ["quartet": Lab.binary ?? ""])
    processes.withLock { $0.append(process) }
    return process
  }

  func text(of file: String) -> String { LabFiles.text(of: "\(directory)/\(file)") }

  /// Runs a script that must succeed, and returns what it printed.
  @discardableResult
  func run(_ script: String) async throws -> String {
    let log = "run-\(UInt64.random(in: 0...UInt64.max))"
    guard try await start(script, log: log).end() == 0 else {
      throw LabFailure("\(script) failed: \(text(of: log))")
    }
    return text(of: log)
  }

  func until(_ file: String, has words: String) async throws {
    _ = try await eventually("\(file) has '\(words)'") { self.text(of: file).contains(words) ? true : nil }
  }
}
