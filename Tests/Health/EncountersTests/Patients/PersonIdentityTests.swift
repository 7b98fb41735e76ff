import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import Testing

@Suite struct PersonIdentityTests {
  private static func identity(
    _ number: String? = nil, _ given: String? = nil, _ family: String? = nil, _ birthDate: String? = nil
  ) throws -> PersonIdentity {
    let demographics = Demographics(given: given, family: family, birthDate: birthDate)
    guard let number else { return PersonIdentity(patient: R4.Patient(demographics).json) }
    return PersonIdentity(patient: R4.Patient(try PatientNumber(number), isVerified: false, demographics).json)
  }

  private static let (one, other) = ("9434765919", "9434765870")

  @Test("A later version may correct a name or a date of birth, but not everything at once")
  func corrections() throws {
    let ada = try Self.identity(Self.one, "Ada", "Mockley", "1950-01-01")
    let same = [
      try Self.identity(Self.one, "Ada", "Fakeham", "1950-01-01"),
      try Self.identity(Self.one, "Ada", "Mockley", "1950-10-01"),
      try Self.identity(Self.one), try Self.identity(nil, "Ada", "Mockley", "1951"),
      try Self.identity(nil, "ada", nil, "1950"),
    ]
    for later in same { #expect(later.difference(from: ada) == nil) }
    #expect(try Self.identity(Self.other, "Ada", "Mockley", "1950-01-01").difference(from: ada) == .number)
    #expect(try Self.identity(Self.one, "Ben", "Fakeham", "2015-05-05").difference(from: ada) == .nameAndBirthDate)
    #expect(try Self.identity(nil, "Ada", "Fakeham", "2015-05-05").difference(from: ada) == .nameAndBirthDate)
    #expect(try Self.identity(nil, "Ben", "Fakeham", "1950-01-01").difference(from: ada) == .name)
    #expect(try Self.identity(nil, "Ada", "Fakeham").difference(from: ada) == .name)
    #expect(try Self.identity(nil, nil, nil, "2015").difference(from: ada) == .birthDate)
    #expect(try Self.identity().difference(from: ada) == .nothingInCommon)
    #expect(try ada.difference(from: Self.identity()) == nil)
    // The numbers are of different schemes, and there are no other details to compare.
    #expect(try Self.identity("2902201230").difference(from: Self.identity(Self.one)) == .number)
  }

  @Test("Without an id that both use, only a number or name and date of birth prove that it is one person")
  func certainty() throws {
    let ada = try Self.identity(Self.one, "Ada", "Mockley", "1950-01-01")
    #expect(try Self.identity(Self.one, "A.", "Mockley").isCertainly(ada))
    #expect(try Self.identity(nil, "Ada", "Mockley", "1950-01-01").isCertainly(ada))
    #expect(try !Self.identity(Self.one, "Ada", "Mockley", "1999").isCertainly(ada))
    #expect(try !Self.identity(nil, "Ada", "Fakeham", "1950-01-01").isCertainly(ada))
    #expect(try !Self.identity(nil, nil, nil, "1950-01-01").isCertainly(ada))
  }

  @Test("Another spelling of a name or a date is no other person, and two given names may be one text")
  func spellings() throws {
    let names = [
      ("Siân", "Sian"), ("Siân", "Sia\u{302}n"), ("Søren", "SOREN"), ("O\u{2BC}Neil", "O'Neil"),
      ("Anna-Maria", "Anna Maria"), ("Dr Ada", "Ada"),
    ]
    for (one, other) in names {
      let first = try Self.identity(nil, one, one, "1950-02-01")
      #expect(try Self.identity(nil, other, other, "01/02/1950").isCertainly(first), "\(one)")
    }
    func identity(_ given: JSONValue) -> PersonIdentity {
      PersonIdentity(
        patient: [
          "resourceType": "Patient", "name": [["family": "Mockley", "given": given]], "birthDate": "1950-01-01",
        ])
    }
    #expect(identity(["Anna Maria"]).isCertainly(identity(["Anna", "Maria"])))
    // The same first name with different middle names is not a certain match, because the two may be twins.
    #expect(!identity(["Anna Maria"]).isCertainly(identity(["Anna Jane"])))
  }

  @Test("What is printed of it is no patient's data")
  func description() throws {
    #expect("\(try Self.identity(Self.one, "Ada", "Mockley", "1950-01-01"))" == "a person's identity")
  }
}
