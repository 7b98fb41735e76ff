import QuartetBase
import Testing

@testable import QuartetNode

@Suite("How long the free space lasts")
struct SpaceForecastTests {
  /// Samples the free space every minute, and returns the last forecast in hours. The low-space threshold is 1,000
  /// bytes.
  private func hoursLeft(after minutes: Int, free: (_ minute: Int) -> Int) -> Int64? {
    var forecast = SpaceForecast(lowSpaceBytes: 1_000, at: .zero)
    let told = (0...minutes).map { forecast.timeLeft(free: UInt64(free($0)), at: .zero + .seconds(Int64($0) * 60)) }
    return told[minutes].map { ($0.milliseconds + 1_800_000) / 3_600_000 }
  }

  @Test("It counts until the node is low, by the pace of a whole day")
  func pace() {
    #expect(hoursLeft(after: 120) { 1_000 + 60 * 216 + 120 - $0 } == 216)
    // The data grows only in the first half of each day, and the forecast is made at the end of the idle half.
    func daily(_ minute: Int) -> Int { 1_000 + 1_440 * 12 - minute / 1_440 * 1_440 - min(minute % 1_440, 720) * 2 }
    #expect(hoursLeft(after: 3 * 1_440, free: daily) == 216)
    #expect(hoursLeft(after: 120) { 1_010 - $0 } == 0)
  }

  @Test("It says nothing in the first hour, of the reserve, or of a disk that hardly fills")
  func silence() {
    #expect(hoursLeft(after: 60) { 9_000 - $0 } == nil)
    #expect(hoursLeft(after: 120) { $0 == 0 ? 9_000 : 5_000 } == nil)
    #expect(hoursLeft(after: 120) { Int.max - $0 } == nil)
  }

  @Test("A larger disk does not hide the growth")
  func enlarged() {
    #expect(hoursLeft(after: 300) { ($0 < 200 ? 2_000 : 7_300) - $0 } == 100)
  }
}
