import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization

@testable import QuartetEncounters

/// Chooses the operations and views whose reads fail. It has its own random source, so the shift's moves stay the same.
struct FailedReads {
  var random: SplitMix64
  var trials = 0

  init(seed: UInt64) { random = SplitMix64(seed: ~seed) }
}

extension ContractShift {
  /// What a caller is shown, and the ways in which it is told that something is missing.
  private struct Answer: Equatable {
    var content: [String]
    var remarks: Set<String> = []
  }

  /// A read, and how often the same was asked before. Reads run concurrently, so their order does not identify them.
  private struct Read: Hashable {
    var query: String
    var earlier: Int
  }

  /// Runs an operation on copies of the cluster, once for each of its reads.
  func failReads<Result>(
    ofOperation name: String, as role: ShiftDesks.Role, _ work: (NightShift.Desk) async throws -> Performed<Result>
  ) async throws {
    guard failedReads?.random.oneIn(3) == true else { return }
    let rows = desks.ward.keyspaces.map(\.rows)
    try await failEachRead(of: name, in: { Ward(copying: rows) }) { desks in
      let done = try await work(desks[role])
      let resources = desks.ward.keyspaces.flatMap(\.rows).filter { $0.key.bytes.starts(with: "r/".utf8) }
      return Answer(
        content: [done.result.recorded.text(), "\(done.allergyStatus?.name ?? "")"]
          + resources.map { String(decoding: $0.value?.bytes ?? [], as: UTF8.self) },
        remarks: Set(
          done.warnings.map { "\($0.code): \($0)" } + done.result.recorded.elements("unheard").map { $0.text() }))
    }
  }

  func failReadsOfViews() async throws {
    guard failedReads?.random.oneIn(3) == true, let call = subject ?? record.calls.last else { return }
    let views = views(of: call)
    let (name, view) = views[failedReads!.random.below(views.count)]
    try await failEachRead(of: name, in: { desks.ward }) { try await view($0[.records]) }
  }

  private func views(of call: Call) -> [(String, (NightShift.Desk) async throws -> Answer)] {
    let (person, patience, now) = (record.people[call.person], Self.patience, now)
    let items = record.items.suffix(2).map(\.id)
    func answer(_ record: PatientRecord) -> Answer {
      Answer(
        content: record.resources.map { $0.json.text() }, remarks: Set(record.doubtful + record.warnings.map(\.message))
      )
    }
    return [
      (
        "the safety summary",
        {
          let summary = try await $0.safetySummary(of: call.id, timeout: patience)
          let parts: [Any] = [summary.alerts, summary.flags, summary.allergies, summary.medicines, summary.calls]
          let remarks = summary.gaps.map { "\($0)" }
          return Answer(content: parts.map { "\($0)" } + [summary.danger ?? ""], remarks: Set(remarks))
        }
      ),
      ("the record", { answer(try await $0.record(of: person.record, timeout: patience)) }),
      ("the medicines", { answer(try await $0.context.allowingEachRead(patience).medicines(of: person.record)) }),
      (
        "the whole call",
        { Answer(content: try await $0.everything(of: call.id, timeout: patience).map { $0.json.text() }) }
      ),
      (
        "the call's overview",
        {
          let overview = await $0.context.within(patience).overview(of: call.id, task: nil)
          let remarks =
            overview.unreadTypes + overview.silent.map(\.description) + (overview.warnings == nil ? ["?"] : [])
          return Answer(content: overview.parts.map { $0.json.text() }, remarks: Set(remarks))
        }
      ),
      (
        "the pharmacy's rows",
        {
          let rows = try await $0.orders(R4.MedicationRequest.type, items, timeout: patience)
          let remarks = rows.flatMap { row in
            row.warnings.map(\.message) + row.gaps.map { "\($0)" } + (row.patient == nil ? ["no patient"] : [])
              + (row.supplied?.contains("could not be read") == true ? ["no supplies"] : [])
          }
          return Answer(content: rows.map { "\($0)" }, remarks: Set(remarks))
        }
      ),
      (
        "the open calls",
        {
          var list = OpenCallList()
          try await list.refresh(of: call.service, besides: [], in: $0.context.within(patience))
          let remarks = list.silent.map(\.description) + list.rows.filter { $0.state == .unread }.map { "\($0.call)" }
          return Answer(content: list.rows.map { "\($0)" }, remarks: Set(remarks))
        }
      ),
      (
        "the queue",
        { Answer(content: try await $0.dispatchQueue(of: Ward.ambulance, timeout: patience).map { "\($0)" }) }
      ),
      (
        "the search by number",
        {
          let found = try await $0.findPatients(number(person.digits), timeout: patience)
          return Answer(content: found.patients.map(\.patient.text), remarks: Set(found.silent.map(\.description)))
        }
      ),
      (
        "the repeat caller check",
        {
          let verdict = try await $0.checkRepeatCaller(person.record, at: now, timeout: patience)
          return Answer(content: ["\(verdict)"], remarks: Set(verdict.unheard.map(\.description)))
        }
      ),
    ]
  }

  private func failEachRead(of name: String, in cluster: () -> Ward, _ ask: (ShiftDesks) async throws -> Answer)
    async throws
  {
    /// A failing read keeps failing if it is asked again. The answer is nil if it is an error.
    func run(failing failed: Read?) async -> (answer: Answer?, reads: [Read]) {
      let ward = cluster()
      let reads = Mutex<[Read]>([])
      for keyspace in ward.keyspaces {
        keyspace.intercept { [name = keyspace.name] call in
          guard case .read(let query) = call else { return .normal }
          let text = "\(name) \(query)"
          let read = reads.withLock { reads in
            reads.append(Read(query: text, earlier: reads.count { $0.query == text }))
            return reads.last!
          }
          return failed.map { $0.query == text && $0.earlier <= read.earlier } == true ? .refused : .normal
        }
      }
      defer { for keyspace in ward.keyspaces { keyspace.intercept(nil) } }
      // New desks remember nothing, so they make every read.
      return (try? await ask(ShiftDesks(ward)), reads.withLock { $0 })
    }

    let (whole, reads) = await run(failing: nil)
    guard let whole else { return }
    for read in reads {
      failedReads?.trials += 1
      guard let answer = await run(failing: read).answer, answer != whole else { continue }
      let lost = Set(whole.content).union(whole.remarks).subtracting(answer.content).subtracting(answer.remarks)
      // A step may do more than is needed, such as notifying the clinic of a booking that it could not read.
      if lost.isEmpty, !answer.remarks.isEmpty { continue }
      try require(
        .failedReads, !answer.remarks.isSubset(of: whole.remarks),
        "\(name) is silent after \(read.query) has failed, and lacks \(lost.sorted())")
    }
  }
}

extension Ward {
  fileprivate init(copying rows: [[KeyValue]]) {
    self.init()
    for (keyspace, rows) in zip(keyspaces, rows) {
      for start in stride(from: 0, to: rows.count, by: 100) {
        keyspace.damage(rows[start...].prefix(100).map { .put(key: $0.key, value: $0.value!, wantsPrevious: false) })
      }
    }
  }
}
