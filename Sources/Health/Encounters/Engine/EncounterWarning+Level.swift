extension EncounterWarning {
  /// How prominently a program should show a warning.
  public enum Level: String, Hashable, Sendable, CaseIterable {
    /// The record holds something that can harm the patient or the crew, or says that the patient has died.
    case danger
    /// A person must check something, or has more to do.
    case action
    /// A remark about record keeping, which need not interrupt the user.
    case information

    /// A code that is not listed here needs action, so that an unknown one is never played down.
    private static let table: [Code: Level] = [
      .allergy: .danger, .allergyToItem: .danger, .possibleAllergy: .danger, .deceased: .danger, .unsafeScene: .danger,
      .newRecord: .information, .possibleRecord: .information, .notMerged: .information, .alsoChanged: .information,
      .factsLeftOut: .information, .numberKept: .information, .doubtfulCode: .information,
    ]

    /// - Parameter code: the name of a warning's code. The FHIR server and the import have codes of their own.
    package init(ofCode code: String) { self = Self.table[Code(code)] ?? .action }
  }

  /// The level follows from the code. It is not stored, so warnings that earlier releases recorded have one too.
  public var level: Level { Level(ofCode: code.name) }
}
