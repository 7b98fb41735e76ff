import QuartetJSON
import Testing

@testable import QuartetEncounters

@Suite("A date of birth that has a time")
struct BirthDateWithTimeTests {
  private func details(_ text: String) -> CallerDetails {
    var patient = R4.Patient(unknown: nil)
    patient.json.setMember("birthDate", to: .string(text))
    return CallerDetails(patient)
  }

  @Test(
    "It keeps its written date, except at 23:00:00 UTC, and always warns",
    arguments: [
      ("1985-07-11T23:00:00.000Z", "1985-07-12"), ("1985-06-30T23:00:00+00:00", "1985-07-01"),
      ("1969-12-31 23:00 UTC", "1970-01-01"), ("1985-07-11T23:00:00", "1985-07-11"),
      ("1985-07-11T23:00:00+01:00", "1985-07-11"), ("1985-07-11T23:00:01Z", "1985-07-11"),
      ("1985-07-12T00:00:00+01:00", "1985-07-12"), ("1985-01-12T00:00:00Z", "1985-01-12"),
    ])
  func withTime(text: String, stored: String) {
    let details = details(text)
    #expect(details.patient.json["birthDate"]?.string == stored)
    #expect(details.warnings.map { $0.message.contains("date of birth had a time") } == [true])
  }

  @Test("A date alone gets no warning", arguments: ["1985-07-11", "11th July 1985", "11/07/1985"])
  func withoutTime(text: String) {
    #expect(details(text).patient.json["birthDate"] == "1985-07-11" && details(text).warnings == [])
  }
}
