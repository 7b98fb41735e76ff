import Glibc
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetCLI

/// Tests cross-border commands that are interrupted halfway, and the commands that complete or roll them back.
@Suite struct BrokenOffCommandTests {
  private static let task = [
    "--service", "england/RX6", "--to", "x", "--priority", "C2", "--at", "2026-01-10T09:00:00Z",
  ]

  /// Returns an English task whose handover to Wales was interrupted: it is marked as being handed over, but not ended.
  private func broken(_ shift: Shift) async throws -> String {
    let opened = try await shift.json("encounter", "open", "--service", "england/X26", "--at", "2026-01-10T09:00:00Z")
    let encounter = try #require(try opened["encounter"]?.id())
    try await shift.json("encounter", "open", "--service", "wales/RT4")
    let asked = try await shift.json(words: ["encounter", "dispatch", encounter] + Self.task)
    let task = try #require(try asked["task"]?.id())
    let left = Atomic<Int>(1)
    shift.nations[0].intercept { call in
      guard case .write = call else { return .normal }
      return left.subtract(1, ordering: .relaxed).newValue >= 0 ? .normal : .refused
    }
    let failure = try await shift.failure(
      "dispatch", "mutual-aid", task, "--to-service", "wales/RT4", "--reason", "nearer", "--at", "2026-01-10T09:00:00Z")
    shift.nations[0].intercept(nil)
    #expect(failure.exit == .unknown)
    #expect(failure.message.contains("--request-id"))
    return task
  }

  @Test("A followed list shows a new place that did not reach its task", .hangLimit)
  func followedPlace() async throws {
    let (shift, screen) = (Shift(), Recorder())
    let call = try await shift.call()
    _ = try await shift.ambulance(for: call, "wales/RT4", "red")
    let following = Task { try await shift.run(["dispatch", "list", "wales/RT4", "--follow"], screen) }
    defer { following.cancel() }
    func untilShown(_ place: String) async throws {
      while !screen.output.contains(place) { try await Task.sleep(for: .milliseconds(10)) }
    }
    try await untilShown("the pier")
    shift.nations[Int(Nation.wales.rawValue) - 1].intercept { if case .write = $0 { .refused } else { .normal } }
    let moved = try await shift.json(
      "encounter", "dispatch", call, "--service", "wales/RT4", "--priority", "red", "--to", "the bridge")
    #expect(moved.text().contains("not-passed-on"))
    try await untilShown("the bridge")
  }

  @Test("A list shows what is being handed over, and after a minute completes it")
  func listed() async throws {
    let shift = Shift()
    let task = try await broken(shift)
    for queue in ["england/RX6", "wales/RT4"] {
      let shown = try await shift.json("dispatch", "list", queue, "--at", "2026-01-10T09:00:30Z")["queue"]
      #expect(shown?.array?.map { $0["being_handed_over"] } == [true])
      let text = try await shift.text("dispatch", "list", queue, "--at", "2026-01-10T09:00:30Z")
      #expect(text.contains("being handed over"))
    }
    let early = try await shift.failure("dispatch", "claim", task, "--at", "2026-01-10T09:00:30Z")
    #expect(early.code == "conflict")
    #expect(early.message.contains("being handed over"))
    let arrived = try await shift.json("dispatch", "list", "wales/RT4", "--at", "2026-01-10T09:01:00Z")["queue"]
    #expect(arrived?.array?.map { $0["being_handed_over"] } == [false])
    #expect(try await shift.json("dispatch", "list", "england/RX6")["queue"]?.array == [])
    let other = try #require(try arrived?[0]?["task"]?.id())
    #expect(try await shift.json("dispatch", "claim", other)["lease"]?.uint64 == 2)
    #expect(try await shift.json("encounters", "check")["found"]?.array == [])
  }

  @Test("A desk that claims it or sends a unit after a minute takes the task back", arguments: [false, true])
  func claimed(isSent: Bool) async throws {
    let shift = Shift()
    let task = try await broken(shift)
    let words = isSent ? ["encounter", "allocate", task, "--unit", "A1"] : ["dispatch", "claim", task]
    try await shift.json(words: words)
    #expect(try await shift.json("dispatch", "list", "wales/RT4")["queue"]?.array == [])
    #expect(try await shift.json("encounters", "check")["found"]?.array == [])
  }

  @Test("The check completes what was broken off, and says so")
  func checked() async throws {
    let shift = Shift()
    _ = try await broken(shift)
    let report = try await shift.json("encounters", "check")
    #expect(report["completed"] == 1)
    #expect(report["taken_back"] == 0)
    #expect(report["found"]?.array == [])
    #expect(try await shift.json("dispatch", "list", "wales/RT4")["queue"]?.array?.count == 1)
    #expect(try await shift.json("encounters", "check")["completed"] == 0)
  }

  private func temporaryFile() -> String { "/tmp/quartet-check-\(getpid())-\(Identifier.random()).json" }

  @Test("With --record, a check that was broken off goes on where it was, and the file is deleted at the end")
  func recorded() async throws {
    let shift = Shift()
    try await shift.json("encounter", "open", "--service", "england/X26")
    try await shift.json("encounter", "open", "--service", "wales/RT4")
    shift.nations[0].damage([.put(key: "ix/pat/x/1/y", value: Value([]), wantsPrevious: false)])
    let whole = try await shift.json("encounters", "check")
    #expect(whole["faults"] == 1)
    let file = temporaryFile()
    shift.nations[2].intercept { call in
      if case .read(.range(let query)) = call, !query.countOnly { .refused } else { .normal }
    }
    #expect(try await shift.failure("encounters", "check", "--record", file).exit == .unavailable)
    shift.nations[2].intercept(nil)
    #expect(access(file, F_OK) == 0)
    // Refuse scans of England, to prove that the resumed check does not read it again.
    shift.nations[0].intercept { call in
      guard case .read(.range(let query)) = call, query.range.start == Key([]), !query.countOnly else { return .normal }
      return .refused
    }
    let recorder = Recorder()
    #expect(try await shift.run(["encounters", "check", "--json", "--record", file], recorder) == .no)
    #expect(try JSONValue(parsing: Array(recorder.output.utf8)) == whole)
    #expect(recorder.errors.contains("resuming after"))
    #expect(access(file, F_OK) != 0)
  }

  @Test("A file that holds something else than an unfinished check is left alone")
  func otherFile() async throws {
    let file = temporaryFile()
    defer { unlink(file) }
    for text in ["a diary", "{}"] {
      try LocalFiles.replace(file, with: Array(text.utf8))
      let failure = try await Shift().failure("encounters", "check", "--record", file)
      #expect(failure.exit == .usage)
      #expect(failure.message.contains(file))
      #expect(try LocalFiles.contents(of: file) == Array(text.utf8))
    }
  }
}
