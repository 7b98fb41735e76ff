import QuartetBase
import Testing

@testable import QuartetNode

@Suite struct SendWindowTests {
  @Test("A link with a round trip of 15 ms is kept busy, and its queue short", arguments: [625, 12_500, 125_000])
  func adapts(bytesPerMillisecond rate: Int) {
    var window = SendWindow(delay: .milliseconds(50), at: .zero)
    var queued = 0
    var travelling = [Int](repeating: 0, count: 15)
    var delivered = 0
    var longestQueue = 0
    for time in Int64(0)..<3_000 {
      delivered += travelling.removeFirst()
      window.observe(unacknowledged: travelling.reduce(queued, +), at: .zero + .milliseconds(time))
      while window.isOpen {
        window.noteSent(16 << 10)
        queued += 16 << 10
      }
      longestQueue = max(longestQueue, queued)
      travelling.append(min(queued, rate))
      queued -= min(queued, rate)
    }
    #expect(delivered > rate * 2_500 && longestQueue < rate * 100)
  }
}
