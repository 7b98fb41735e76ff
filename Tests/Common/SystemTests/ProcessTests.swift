import Glibc
import QuartetBase
import QuartetSystem
import QuartetTestSupport
import Testing

@Suite struct ProcessTests {
  @Test("A child's words, output and end are as they should be, and signals blocked here are not blocked there")
  func child() throws {
    let directory = try TemporaryDirectory()
    let log = directory.path + "/log"
    let talks = try ChildProcess.spawn(
      "/bin/sh", ["-c", "echo \"$0 $1\"; echo error >&2; exit 7", "a b", "c"], log: log, isDetached: false)
    #expect(ChildProcess.wait(talks) == .exited(7))
    #expect(try LocalFiles.contents(of: log) == Array("a b c\nerror\n".utf8))
    let waits = try ChildProcess.spawn("/bin/sleep", ["1000"], log: log, isDetached: true)
    #expect(ChildProcess.reap(waits) == nil)
    ChildProcess.stop(waits)
    #expect(ChildProcess.wait(waits) == .killed(signal: SIGTERM))
    #expect("\(ChildProcess.End.killed(signal: SIGKILL))" == "was killed by signal 9 (SIGKILL)")
    #expect(throws: FileProblem.self) {
      try ChildProcess.spawn("/nonexistent", [], log: log, isDetached: false)
    }
  }

  @Test("A busy port is seen, with the process that holds it; a free one is free")
  func ports() throws {
    let descriptor = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    defer { close(descriptor) }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let port = try withUnsafeMutablePointer(to: &address) { pointer in
      try pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address -> UInt16 in
        try #require(bind(descriptor, address, length) == 0)
        try #require(getsockname(descriptor, address, &length) == 0)
        return UInt16(bigEndian: UnsafeRawPointer(address).loadUnaligned(as: sockaddr_in.self).sin_port)
      }
    }
    let text = "127.0.0.1:\(port)"
    #expect(!TCPProbe.answers(text, within: .milliseconds(200)))
    #expect(listen(descriptor, 4) == 0)
    #expect(TCPProbe.answers(text, within: .hangLimit))
    #expect(TCPProbe.refusalToListen(text) == EADDRINUSE)
    #expect(TCPProbe.holder(of: text)?.pid == getpid())
  }

  @Test("A program is found on the PATH, and talks through its pipes with the environment that it is given")
  func pipes() throws {
    let child = try ChildProcess.spawnWithPipes(
      "sh", ["-c", "read word; echo $word $MORE; kill -9 $$"], errors: .null, environment: ["MORE=two"])
    defer { close(child.output) }
    #expect(LocalFiles.writeAll(Array("one\n".utf8), to: child.input) == 0)
    close(child.input)
    #expect(try LocalFiles.contents(child.output, named: "a pipe", limit: 100) == Array("one two\n".utf8))
    #expect(ChildProcess.wait(child.pid).shellCode == 137)
  }
}
