import Glibc
import QuartetBase
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("Access log entries that wait on disk")
struct AccessJournalTests {
  private let ward = Ward()
  private let directory: TemporaryDirectory
  private let patient: ResourceID

  init() async throws {
    directory = try TemporaryDirectory()
    patient = try await ward.openCall().patient
  }

  /// Starts a server's log. Releasing it without `close` is like killing the server.
  private func start(boot: String = "first", in path: String? = nil, waitingMax: Int = 100_000)
    -> AccessLog<MemoryKeyspace>
  {
    let journal = AccessJournal(in: path ?? directory.path, keys: .development, boot: boot)
    return AccessLog(ward.store.context, journal: journal, waitingMax: waitingMax)
  }

  /// Starts a server's log, and returns a stream that ends once its journal has unlocked its files. A finished write's
  /// task can still hold the log for a moment after the test has released it.
  private func startWatched() -> (log: AccessLog<MemoryKeyspace>?, end: AsyncStream<Never>) {
    final class Lifetime: Sendable {
      let end = AsyncStream<Never>.makeStream()
      deinit { end.continuation.finish() }
    }
    let lifetime = Lifetime()
    let journal = AccessJournal(in: directory.path, keys: .development, boot: "first") { _ in extendLifetime(lifetime) }
    return (AccessLog(ward.store.context, journal: journal), lifetime.end.stream)
  }

  private func read(_ purpose: String) -> Access {
    Access(to: .patient(patient, near: .england), by: Ward.agent, shown: "a page", purpose: purpose)
  }

  private func purposes() async throws -> [String] {
    try await ward.store.accesses(to: patient, limit: 5_000).filter(\.isRead).compactMap(\.purpose).sorted()
  }

  private func gapCount() async throws -> Int {
    try await ward.store.accesses(to: #require(ResourceID(Access.everybody))).count
  }

  private var segments: [String] {
    get throws { try LocalFiles.names(in: directory.path).filter { $0.hasSuffix(".accesses") } }
  }

  @Test("Each entry is logged once, whenever the server is killed or the cluster is away", arguments: 1...4)
  func kills(seed: UInt64) async throws {
    var random = SplitMix64(seed: seed)
    var (log, end) = startWatched()
    var wanted: [String] = []
    for step in 0..<60 {
      switch Int.random(in: 0..<6, using: &random) {
      case 0:
        log = nil
        for await _ in end {}
        (log, end) = startWatched()
      case 1:
        try await log?.flush(timeout: .hangLimit)
      default:
        wanted.append("purpose \(step)")
        log?.note(read("purpose \(step)"))
      }
    }
    try await log?.flush(timeout: .hangLimit)
    #expect(try await purposes() == wanted.sorted())
    #expect(try await gapCount() == 0 && segments == [])
  }

  @Test("An entry keeps its details, is encrypted while it waits, and is left alone by a second server")
  func details() async throws {
    var access = read("an inquest")
    access.breakGlass = "no answer at the door"
    var first: AccessLog<MemoryKeyspace>? = start()
    first?.note(access)
    let text = try LocalFiles.text(of: "\(directory.path)/\(try #require(segments.first))")
    let decoded = String(decoding: try #require(Base64.decode(String(text.dropLast()))), as: UTF8.self)
    #expect(!decoded.contains("inquest") && !decoded.contains("\(patient)") && start().waitingCount == 0)
    first = nil

    try await start().flush(timeout: .hangLimit)
    let entry = try #require(try await ward.store.accesses(to: patient).first(where: \.isRead))
    #expect(entry.breakGlass == access.breakGlass && entry.purpose == "an inquest" && entry.agent == Ward.agent)
  }

  @Test("A stopped machine shows as a gap, unless the server had ended in order", arguments: [false, true])
  func reboot(wasClosed: Bool) async throws {
    do {
      let log = start()
      log.note(read("care"))
      if wasClosed { log.journal?.close() }
    }
    try await start(boot: "second").flush(timeout: .hangLimit)
    #expect(try await purposes() == ["care"])
    #expect(try await gapCount() == (wasClosed ? 0 : 1))
  }

  @Test("A torn file, an unusable directory and dropped entries each show as a gap", arguments: 0...2)
  func gaps(cause: Int) async throws {
    var log: AccessLog<MemoryKeyspace>? = start(in: cause == 1 ? "/proc/none" : nil, waitingMax: cause == 2 ? 1 : 9)
    for purpose in ["one", "two"] { log?.note(read(purpose)) }
    if cause != 1 {
      log = nil
      if cause == 0 {
        let path = "\(directory.path)/\(try #require(segments.first))"
        truncate(path, try LocalFiles.contents(of: path).count - 9)
      }
      log = start()
    }
    try await log?.flush(timeout: .hangLimit)
    #expect(try await gapCount() == 1)
    #expect(try await purposes().contains(cause == 0 ? "one" : "two"))
  }
}
