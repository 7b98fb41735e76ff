import Glibc
import QuartetSystem

/// An anonymous Linux network namespace. It has no name that could collide with another program's. It needs no
/// clean-up, because the kernel removes it once no descriptor or process refers to it.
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

  /// The path by which other programs can open this namespace.
  var path: String { "/proc/\(getpid())/fd/\(descriptor)" }

  /// Returns a command line that runs `words` inside this namespace.
  func command(_ words: [String]) -> [String] { ["nsenter", "--net=\(path)"] + words }
}
