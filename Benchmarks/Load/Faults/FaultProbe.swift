import QuartetBase
import QuartetModel
import QuartetNetwork
import Synchronization

/// The test client that measures write pauses during a fault. It writes new keys one at a time, on its own thread.
final class FaultProbe: Sendable {
  static let prefix = "probe/"
  /// Roughly the size of one clinical operation's write, and larger than one packet.
  private static let valueBytes = 3_000
  private static let pace = Interval.milliseconds(20)

  struct ProbeResults {
    var acknowledged: [(key: Key, time: Moment)] = []
    var gaveUp = false
  }

  private let isStopping = Atomic(false)
  private let outcome = BlockingQueue<Result<ProbeResults, any Error>>()

  /// - Parameter patience: how long one write may wait before the probe gives up.
  init(patience: Interval, makeWriter: @escaping @Sendable () throws -> any ProbeWriter) throws {
    _ = try WorkerThread(name: "probe") {
      self.outcome.put(Result { try self.write(with: makeWriter(), patience: patience) })
    }
  }

  /// Asks the probe to stop after its current write, without waiting for it.
  func stop() { isStopping.store(true, ordering: .releasing) }

  /// Stops, and waits for the write that is under way, so that the last pause is measured in full.
  func finish() throws -> ProbeResults {
    stop()
    guard let result = outcome.takeFirst() else {
      preconditionFailure("the probe's result queue was closed unexpectedly")
    }
    return try result.get()
  }

  private func write(with writer: any ProbeWriter, patience: Interval) throws -> ProbeResults {
    let value = (0..<Self.valueBytes).map { _ in UInt8.random(in: 0...255) }
    var record = ProbeResults()
    while !isStopping.load(ordering: .acquiring) {
      let key = Key("\(Self.prefix)\(record.acknowledged.count)")
      let begun = Clock.now()
      guard try writer.put(key, value, until: begun + patience) else {
        record.gaveUp = true
        break
      }
      record.acknowledged.append((key, Clock.now()))
      System.block(until: begun + Self.pace)
    }
    return record
  }
}
