import QuartetBase
import QuartetBenchmarking
import QuartetEncounters
import QuartetIdentifiers
import Synchronization

/// Services and patients that cannot be real, so that a load test reaches no dispatcher's queue and nobody's record.
enum SyntheticData {
  /// A fake organisation code. No real code of the NHS Organisation Data Service (ODS) has this ten-character form.
  static let organisation: String = "ZZBENCH000"
  static let noMessageReason: String = "synthetic call of a load test"

  private static let serial: Atomic<Int> = Atomic(Int.random(in: 0..<50_000_000))

  static func nextNumber() -> Int { serial.add(1, ordering: .relaxed).newValue }

  static func service(_ number: Int, of nation: Nation) -> Service {
    guard let service = Service(nation, "ZZBENCH\(100 + number % WinterWeekend.queues)") else {
      preconditionFailure("the synthetic service code is invalid")
    }
    return service
  }

  /// Returns a new patient who cannot match a real one. NHS numbers that begin with 9 are never issued. A demographic
  /// match needs three equal details, and nobody alive has this given name, family name or date of birth.
  static func newPatient() -> R4.Patient {
    while true {
      let serial: Int = nextNumber()
      guard let number = PatientNumber(stem: "\(900_000_000 + serial)".compactMap(\.wholeNumberValue)) else { continue }
      let letters = String("\(serial)".utf8.map { Character(Unicode.Scalar($0 + 49)) })
      let details = Demographics(
        given: "Synthetic\(letters)", family: "Zzbench\(letters)",
        birthDate: "\(1800 + serial % 89)-0\(1 + serial % 9)-\(10 + serial % 19)",
        gender: serial % 2 == 0 ? "female" : "male", postcode: "ZZ99 \(serial % 10)ZZ")
      return R4.Patient(number, isVerified: true, details)
    }
  }
}
