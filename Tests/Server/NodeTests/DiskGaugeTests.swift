import QuartetBase
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetNode

@Suite("What the disk owes")
struct DiskGaugeTests {
  private let gauge = DiskGauge()
  private func at(_ milliseconds: Int64) -> Moment { Moment(nanoseconds: 1_000_000_000) + .milliseconds(milliseconds) }

  @Test("A disk is slow after ten slow writes in a row, and until a quick one")
  func slowRun() {
    let gauge = DiskGauge()
    let start = Moment(nanoseconds: 1)
    for count in 1...11 {
      gauge.begin(at: start)
      gauge.end(at: start + .milliseconds(count <= 10 ? 200 : 2))
      #expect(gauge.isSlow == (count == 10))
    }
  }

  @Test("A write is outstanding from its begin to its end, and the longest is remembered")
  func writes() {
    #expect(gauge.age(at: at(0)) == .zero)
    gauge.begin(at: at(0))
    #expect(gauge.age(at: at(40)) == .milliseconds(40))
    gauge.end(at: at(50))
    #expect(gauge.age(at: at(60)) == .zero)
    #expect(gauge.worst(at: at(60)) == .milliseconds(50))
  }

  @Test("Upkeep that does not end is as much of a hanging disk as a write")
  func upkeep() {
    gauge.beginUpkeep(at: at(0))
    #expect(gauge.age(at: at(400)) == .milliseconds(400))
    gauge.endUpkeep()
    #expect(gauge.age(at: at(500)) == .zero)
    #expect(gauge.writeCount == 0)
  }

  @Test("The state thread counts only after a long wait")
  func state() {
    gauge.beginState(at: at(0))
    #expect(gauge.age(at: at(999)) == .zero)
    #expect(gauge.age(at: at(1_000)) == .milliseconds(1_000))
    gauge.begin(at: at(500))
    #expect(gauge.age(at: at(1_100)) == .milliseconds(1_100))
    gauge.endState()
    #expect(gauge.age(at: at(1_100)) == .milliseconds(600))
  }

  @Test("The state thread's computing is no wait for the disk, but its sleeping is")
  func computing() throws {
    gauge.beginState(at: at(0))
    gauge.watchStateThread()
    gauge.discountComputing(since: at(0), at: at(5_000))
    #expect(gauge.age(at: at(5_000)) == .zero)

    let (watching, work) = (BlockingQueue<Int>(), BlockingQueue<Int>())
    let sleeper: @Sendable () -> Void = { [gauge] in
      gauge.watchStateThread()
      watching.put(0)
      _ = work.takeFirst()
    }
    try withThreads([sleeper]) {
      defer { work.close() }
      _ = watching.takeFirst()
      let deadline = Clock.now() + .hangLimit
      repeat {
        gauge.beginState(at: at(0))
        gauge.discountComputing(since: at(0), at: at(5_000))
      } while gauge.age(at: at(5_000)) == .zero && Clock.now() < deadline
      #expect(gauge.age(at: at(5_000)) == .seconds(5))
    }
  }
}
