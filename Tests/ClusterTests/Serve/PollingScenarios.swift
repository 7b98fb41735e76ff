import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetTestSupport
import Synchronization
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Polling under leader kills", .serialized)
  struct Polling {
    @Test("No poll at one server misses a write that another has acknowledged")
    func noStaleQueue() async throws {
      try await LabCluster.with(LabCluster.Options().onThreeNodes) { lab in
        let servers = [try await LabServer(lab), try await LabServer(lab)]
        defer { for server in servers { server.process.destroy() } }
        let checker = QueueChecker(writer: servers[0].address, reader: servers[1].address)
        try await withThrowingTaskGroup(of: Void.self) { group in
          group.addTask { while !checker.isOver { try await checker.workOneCall() } }
          for _ in 0..<3 { group.addTask { while !checker.isOver { try await checker.poll() } } }
          defer { checker.end() }
          for _ in 0..<(LongRun.isOn ? 30 : 2) {
            try await checker.untilMoreCalls()
            try await lab.kill(lab.someLeader(of: "england").node)
            try await checker.untilMoreCalls()
            try lab.startAll()
            try await lab.untilCaughtUp()
          }
          checker.end()
          try await group.waitForAll()
        }
        let metrics = try await checker.reader.send("GET", "/metrics").text
        #expect(metrics.contains(/queue_cache_hits_total [1-9]/) && metrics.contains("status=\"304\""), "\(metrics)")
      }
    }
  }
}

private final class QueueChecker: Sendable {
  private struct State {
    /// The least version of each task that a poll must show. `Int.max` means that it must not be there.
    var acknowledged: [String: Int] = [:]
    /// The tasks that may have left the queue.
    var leaving: Set<String> = []
    var last: (tag: String, versions: [String: Int]) = ("none", [:])
    var isOver = false
  }

  let reader: FHIRCaller
  private let writer: FHIRCaller
  private let state = Mutex(State())

  init(writer: String, reader: String) {
    self.writer = FHIRCaller(address: writer)
    self.reader = FHIRCaller(address: reader)
  }

  var isOver: Bool { state.withLock { $0.isOver } }
  func end() { state.withLock { $0.isOver = true } }

  func untilMoreCalls() async throws {
    let wanted = state.withLock { $0.leaving.count } + 5
    _ = try await eventually("calls go on") {
      self.state.withLock { $0.leaving.count >= wanted ? true : nil }
    }
  }

  func workOneCall() async throws {
    let call = try await write("Encounter/$openEncounter", Sample.opening()).reference("encounter")
    let task = try await write("\(call)/$requestAmbulance", Sample.ambulance("C2")).reference("task")
    try await acknowledge(task, version: 1)
    _ = try await write("\(task)/$claimTask", ["holder": "desk"])
    try await acknowledge(task, version: 2)
    state.withLock { _ = $0.leaving.insert(task) }
    _ = try await write("\(task)/$standDown", ["reason": "not needed"])
    try await acknowledge(task, version: .max)
  }

  private func acknowledge(_ task: String, version: Int) async throws {
    state.withLock { $0.acknowledged[task] = version }
    try await poll()
  }

  private func write(_ path: String, _ values: JSONValue) async throws -> FHIRCaller.Answer {
    let id = Identifier.random()
    return try await eventually("\(path) is acknowledged") {
      let answer = try await self.writer.call(path, values, as: id)
      return answer.status == 200 ? answer : nil
    }
  }

  func poll() async throws {
    let before = state.withLock { $0 }
    let answer = try await reader.send(
      "GET", "Task?dispatch-queue=england/RX6", nil, "if-none-match: \(before.last.tag)")
    guard answer.status != 503 else { return }
    var versions = answer.status == 304 ? before.last.versions : [:]
    for task in (answer.json?.elements("entry") ?? []).compactMap({ $0["resource"] }) {
      versions[task.name ?? ""] = Int(task["meta"]?["versionId"]?.string ?? "")
    }
    let tag = try #require(answer.headers["etag"], "\(answer.text)")
    let leaving = state.withLock { [versions] state in
      state.last = (tag, versions)
      return state.leaving
    }
    let stale = before.acknowledged.filter { task, least in versions[task].map { $0 < least } ?? !leaving.contains(task)
    }
    #expect(stale.isEmpty, "a poll with status \(answer.status) shows \(versions)")
  }
}
