import QuartetBase
import Testing
import QuartetWire

@testable import QuartetClientCore

struct AgendaTests {
  @Test("An agenda gives back everything in the order of its moments, nothing early, and says when the first is due")
  func order() {
    var generator = SplitMix64(seed: 4)
    var agenda = Agenda<Int>()
    var expected: [(Int64, Int)] = []
    var now: Int64 = 0
    var isRight = true
    for item in 0..<5_000 {
      let at = now + Int64(generator.below(generator.oneIn(2) ? 2_000_000_000 : 20_000_000))
      agenda.add(item, at: Moment(nanoseconds: at))
      expected.append((at, item))
      guard generator.oneIn(3) else { continue }
      now += Int64(generator.below(30_000_000))
      if let first = expected.map(\.0).min() { isRight = isRight && agenda.next.nanoseconds == first }
      var due = expected.filter { $0.0 <= now }.sorted { $0 < $1 }
      expected.removeAll { $0.0 <= now }
      while let item = agenda.pop(Moment(nanoseconds: now)) {
        isRight = isRight && !due.isEmpty && due.removeFirst().1 == item
      }
      isRight = isRight && due.isEmpty
    }
    #expect(isRight)
    #expect(!expected.isEmpty)
  }

  @Test("What is given up does not come, and the rest comes in its order")
  func removal() {
    var generator = SplitMix64(seed: 5)
    var agenda = Agenda<Int>()
    var expected: [(Int64, Int)] = []
    for item in 0..<2_000 {
      let at = Int64(generator.below(1_000_000_000))
      agenda.add(item, at: Moment(nanoseconds: at))
      if item % 7 == 0 { expected.append((at, item)) }
      // Some are near by now, the others still far.
      if item == 1_000 { while agenda.pop(Moment(nanoseconds: 300_000_000)) != nil {} }
    }
    expected.removeAll { $0.1 <= 1_000 && $0.0 <= 300_000_000 }
    agenda.removeAll { $0 % 7 != 0 }
    #expect(agenda.count == expected.count)
    var seen: [Int] = []
    while let item = agenda.pop(Moment(nanoseconds: 1_000_000_000)) { seen.append(item) }
    #expect(seen == expected.sorted { $0 < $1 }.map(\.1))
    #expect(agenda.count == 0)
    #expect(agenda.next == .never)
  }

  @Test("Calls that have ended do not wait for a deadline an hour away")
  func endedCalls() {
    var machine = ClientMachine(ClientConfiguration(addresses: ["address-0"]), seed: 1)
    var effects: [ClientEffect] = []
    let ask = Call(.ask(.cluster, of: .any), timeout: .seconds(3_600))
    machine.handle(.call(CallID(1), ask), at: .zero, into: &effects)
    for id in UInt64(2)...30_000 {
      machine.handle(.call(CallID(id), ask), at: .zero, into: &effects)
      machine.handle(.cancel(CallID(id)), at: .zero, into: &effects)
    }
    #expect(machine.agenda.count < 10_000)
    machine.handle(.tick, at: .zero + .seconds(3_600), into: &effects)
    #expect(effects.count == 30_000)
  }

  @Test("What is due never is not kept")
  func never() {
    var agenda = Agenda<Int>()
    agenda.add(1, at: .never)
    #expect(agenda.next == .never)
    #expect(agenda.pop(Moment(nanoseconds: .max - 1)) == nil)
  }
}

struct SessionTests {
  @Test("The lowest unacknowledged sequence moves only over settled ones, and the window is never passed")
  func window() {
    var session = Session(id: 9, at: .zero)
    for expected in UInt64(1)...1_024 { if session.take() != expected { Issue.record("not \(expected)") } }
    #expect(!session.hasRoom)
    for sequence in UInt64(2)...1_024 { session.settle(sequence) }
    #expect(session.lowest == 1)
    #expect(!session.hasRoom)
    session.settle(1)
    #expect(session.lowest == 1_025)
    #expect(session.hasRoom)
    #expect(!session.isBusy)
  }
}

struct CallQueueTests {
  @Test("Calls that ended while they waited are passed over and not counted")
  func ended() {
    var queue = CallQueue()
    for id in UInt64(1)...3 { queue.append(CallID(id)) { _ in true } }
    queue.noteEnded()
    #expect(queue.waiting == 2)
    for id in UInt64(2)...3 {
      #expect(queue.first { $0 != CallID(1) } == CallID(id))
      queue.removeFirst()
    }
    #expect(queue.isEmpty)
    #expect(queue.first { _ in true } == nil)
  }

  @Test("While nothing is taken out, calls that came and ended leave no more than a thousand ids behind")
  func nothingTakenOut() {
    var queue = CallQueue()
    queue.append(CallID(1)) { _ in true }
    for id in UInt64(2)...20_000 {
      queue.append(CallID(id)) { $0 == CallID(1) || $0 == CallID(id) }
      queue.noteEnded()
    }
    #expect(queue.waiting == 1)
    let kept = queue.takeAll()
    #expect(kept.first == CallID(1))
    #expect(kept.count <= 1_100)
  }
}
