import Glibc
import QuartetSystem

/// A network namespace without a name. The kernel removes it with its last descriptor and process, so it cannot collide
/// with another program's, and needs no cleaning up.
final class NetworkNamespace {
  /// CLONE_NEWNET. Swift's Glibc module has neither this constant nor unshare(2).
  private static let kind: Int32 = 0x4000_0000
  private typealias Unshare = @convention(c) (Int32) -> Int32

  private let descriptor: Int32

  /// Makes a namespace and moves the calling thread into it. Threads and processes that it starts inherit it.
  static func enterNew() throws -> NetworkNamespace {
    guard let unshare = dlsym(nil, "unshare"), unsafeBitCast(unshare, to: Unshare.self)(kind) == 0 else {
      throw Problem("cannot make a network namespace: \(SystemText.error(errno))")
    }
    return try NetworkNamespace(path: "/proc/thread-self/ns/net")
  }

  private init(path: String) throws {
    descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw FileProblem("open", path) }
  }

  deinit { close(descriptor) }

  /// How other programs refer to it.
  var path: String { "/proc/\(getpid())/fd/\(descriptor)" }

  /// The command line that runs `words` inside it.
  func command(_ words: [String]) -> [String] { ["nsenter", "--net=\(path)"] + words }
}
