import Glibc
import QuartetBase
import Testing

@Suite struct CivilDateTests {
  @Test("Days and times from 1600 to 2400 are those of the C library, and lead back to their count")
  func againstLibrary() {
    for days in stride(from: -135_140, through: 157_054, by: 13) {
      var seconds = time_t(days * 86_400 + abs(days) % 86_400)
      var parts = tm()
      gmtime_r(&seconds, &parts)
      var text = [CChar](repeating: 0, count: 32)
      let length = strftime(&text, text.count, "%Y-%m-%dT%H:%M:%S.007Z", &parts)
      let expected = String(decoding: text.prefix(length).map { UInt8($0) }, as: UTF8.self)
      let date = CivilDate(year: Int(parts.tm_year) + 1900, month: Int(parts.tm_mon) + 1, day: Int(parts.tm_mday))
      guard UTCText.time(milliseconds: Int64(seconds) * 1_000 + 7, showsFraction: true) == expected,
        date?.daysSince1970 == days
      else {
        Issue.record("day \(days) should be \(expected)")
        return
      }
    }
  }

  @Test("Only leap years have 29 February")
  func leapYears() {
    #expect(
      [1900, 2000, 2024, 2026].map { CivilDate(year: $0, month: 2, day: 29) != nil } == [false, true, true, false])
  }
}
