import QuartetBase
import QuartetHTTP
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServe

@Suite("Load shedding")
struct LoadSheddingTests {
  private let now = Clock.now()

  private func request(_ line: String) -> HTTPRequest {
    let words = line.split { $0 == " " || $0 == "?" }.map(String.init)
    return HTTPRequest(method: HTTPMethod(words[0]), path: "/fhir/R4/" + words[1], query: words.dropFirst(2).first)
  }

  private func lane(_ caller: String, _ path: String) -> ReadQueueID {
    let request = request("GET \(path)")
    return ReadQueueID(of: request, RequestPriority(request, at: .fhir), by: Principal("a/service/\(caller)"))
  }

  /// Returns the reads that were shed.
  @discardableResult
  private func add(_ count: Int, _ lane: ReadQueueID, to queue: inout FairQueue<ReadQueueID>) -> [ReadQueueID] {
    (0..<count).flatMap { _ in queue.add(lane, to: lane, at: now).shed }
  }

  @Test("A read that waits behind hanging ones is shed although no other comes or ends", .hangLimit)
  func overdueRead() async {
    let scheduler = ReadScheduler()
    let lane = ReadQueueID(caller: nil, pool: ReadQueueID.ConcurrencyPool(isUrgent: false, nation: .wales))
    for _ in 0..<lane.pool.places / 2 { scheduler.schedule(in: lane) { #expect($0) } }
    let (verdicts, sink) = AsyncStream<Bool>.makeStream()
    scheduler.schedule(in: lane) { sink.yield($0) }
    #expect(await verdicts.first { _ in true } == false)
  }

  @Test("Queues, open calls and allergies are urgent, and a read that is POSTed is still a read")
  func urgency() {
    let expected: [RequestPriority: [String]] = [
      .operation: ["POST Task/1/$claimTask", "POST Encounter/$takeCall"],
      .write: ["POST Observation", "PUT Patient/1", "POST /"],
      .urgentRead: [
        "GET Task?dispatch-queue=x", "GET Encounter?open-at=x", "GET Encounter/1/$everything",
        "GET Patient/1/AllergyIntolerance", "POST AllergyIntolerance/_search",
      ],
      .read: ["GET Encounter?patient=1", "POST Patient/1/$everything", "POST Patient/$match", "GET Task/1/_history"],
    ]
    for (urgency, lines) in expected {
      for line in lines { #expect(RequestPriority(request(line), at: .fhir) == urgency, "\(line)") }
    }
  }

  @Test("A flood leaves places to other callers, to urgent reads and to other nations")
  func places() {
    var queue = FairQueue<ReadQueueID>()
    for path in ["Patient/1", "Task?dispatch-queue=england/RX6"] { add(1_000, lane("heavy", path), to: &queue) }
    for other in [lane("light", "Patient/1"), lane("heavy", "Task/1"), lane("heavy", "Task?dispatch-queue=wales/RT4")] {
      #expect(queue.add(other, to: other, at: now).started == [other])
    }
    #expect(queue.readCount == 16 + 32 + 256 + 3)
  }

  @Test("The heaviest caller's reads are shed first and urgent ones last, and a free place goes to the lightest")
  func order() {
    var queue = FairQueue<ReadQueueID>()
    let (heavy, busy, light) = (lane("heavy", "Patient/1"), lane("busy", "Patient/1"), lane("light", "Patient/1"))
    #expect((add(200, heavy, to: &queue) + add(30, busy, to: &queue) + add(2, light, to: &queue)).isEmpty)
    #expect(queue.finish(in: heavy, at: now).started == [light])
    let polls = lane("heavy", "Task/1")
    let shed = add(300, polls, to: &queue)
    #expect(Set(shed.prefix(150)) == [heavy])
    #expect(Array(shed.suffix(13)) == [light] + Array(repeating: polls, count: 12))
  }

  @Test("Reads yield while operations are slow and wait for threads, but not for a slow disk", arguments: [0, 5])
  func congestion(delay: Int64) {
    var queue = FairQueue<ReadQueueID>()
    let (polls, arrived) = (lane("desk", "Task/1"), now - .seconds(1))
    for _ in 0..<20 {
      queue.congestion.noteOperation(arrived: arrived, started: arrived + .milliseconds(delay), ended: now)
    }
    #expect((0..<10).flatMap { _ in queue.add(polls, to: polls, at: now).started }.count == (delay == 0 ? 10 : 1))
    #expect(queue.finish(in: polls, at: now + .seconds(1)).started.count == (delay == 0 ? 0 : 9))
  }

  @Test("Waiting is bounded in time")
  func bounds() {
    var queue = FairQueue<ReadQueueID>()
    let reads = lane("desk", "Patient/1")
    add(20, reads, to: &queue)
    let late = queue.finish(in: reads, at: now + .seconds(2))
    #expect(late.shed.count == 4 && late.started.isEmpty)
  }
}
