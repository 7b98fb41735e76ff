import QuartetClient
import Synchronization

/// Counts the calls of each kind that took up to 10 ms, 100 ms and 1 s, and longer.
final class Latencies: Sendable {
  private let bounds: [Duration] = [.milliseconds(10), .milliseconds(100), .seconds(1)]
  let counts = Mutex<[String: [Int]]>([:])

  func record(_ call: QuartetClient.Event.Call) {
    let bucket = bounds.firstIndex { call.duration <= $0 } ?? bounds.count
    counts.withLock { $0[call.kind, default: [0, 0, 0, 0]][bucket] += 1 }
  }
}

func options(recordingIn latencies: Latencies) -> QuartetClient.Options {
  var options = QuartetClient.Options(name: "rota")
  options.onEvent = { event in
    guard case .call(let call) = event else { return log("\(event)") }  // wales-1 leads wales
    latencies.record(call)
    if call.errorCode != nil { log("\(call)") }  // put in wales: unavailable (unknown) after 1602.4 ms, 2 attempts
  }
  return options
}
