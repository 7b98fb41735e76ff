import QuartetBase
import Testing

@Suite("Estimating the time left")
struct ProgressMeterTests {
  private func text(_ readings: [(seconds: Int64, done: Double)]) -> String {
    var meter = ProgressMeter()
    for (seconds, done) in readings { meter.record(done, at: .zero + .seconds(seconds)) }
    return meter.reading.text
  }

  @Test("It follows the recent speed, and gives no estimate before the start, after a restart or in a stall")
  func estimates() {
    #expect(text([(0, 0), (100, 0), (110, 0.25)]) == "25 %, about 30s left")
    #expect(text([(0, 0), (300, 0.5), (3_900, 0.625)]) == "62 %, about 3h left")
    #expect(text([(0, 0), (100, 0)]) == "0 %")
    #expect(text([(0, 0), (10, 0.5), (20, 0.25)]) == "25 %")
    #expect(text([(0, 0), (300, 0.5), (600, 0.5)]) == "50 %")
  }
}
