/// What is known of earlier calls of a caller, by the rules of the Repeat Caller Service.
public struct RepeatCaller: Hashable, Sendable {
  public enum Answer: String, Hashable, Sendable, CaseIterable {
    /// Fewer than two earlier calls.
    case no
    /// Two or more earlier calls of the same verified number, or that agree in four of the five demographics.
    case yes
    /// Two or more, if those are counted that agree in three of five: ask the caller.
    case partial

    /// The answer for people. `no` says only what is recorded: the caller may have given other details, or none.
    package var text: String { self == .no ? "not established from the calls recorded here" : rawValue }
  }

  public var answer: Answer
  /// The earlier calls found, newest first.
  public var earlier: [ResourceID]
  /// Nations of whose calls not all are known: none of their nodes answered, or calls that would count were forgotten.
  /// Ask the caller.
  public var unheard: [Nation]

  /// How long a call counts.
  public static let windowSeconds: Int64 = 96 * 3_600

  public init(answer: Answer, earlier: [ResourceID], unheard: [Nation]) {
    self.answer = answer
    self.earlier = earlier
    self.unheard = unheard
  }
}

extension DecisionView {
  /// A repeat caller reaches a clinician at least.
  func rank(of priority: Priority, for encounter: R4.Encounter) -> Int {
    encounter.repeatCaller == .yes ? min(priority.rank, Priority.clinicianCallbackRank) : priority.rank
  }
}
