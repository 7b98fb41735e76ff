/// The result of checking a patient's recent calls, by the rules of the NHS Repeat Caller Service.
public struct RepeatCaller: Hashable, Sendable, Encodable {
  public enum Answer: String, Hashable, Sendable, CaseIterable, Encodable {
    /// Fewer than two earlier calls.
    case no
    /// Two or more earlier calls match on the verified NHS, CHI or H&C number, or on four of the five demographic
    /// details.
    case yes
    /// Possibly a repeat caller. Two or more earlier calls are found only by a looser match, on three of the five
    /// demographic details instead of four. Ask the caller to confirm.
    case partial

    /// The answer as display text. `no` is worded cautiously, because earlier calls may have had different details or
    /// none.
    package var text: String { self == .no ? "not established from the calls recorded here" : rawValue }
  }

  public var answer: Answer
  /// The earlier calls found, newest first.
  public var earlier: [ResourceID]
  /// Nations whose calls could not be fully checked, because no node answered or because relevant calls were evicted
  /// from the index. Ask the caller about earlier calls.
  public var unheard: [Nation]

  /// How far back earlier calls are counted.
  public static let windowSeconds: Int64 = 96 * 3_600

  public init(answer: Answer, earlier: [ResourceID], unheard: [Nation]) {
    self.answer = answer
    self.earlier = earlier
    self.unheard = unheard
  }
}

extension DecisionView {
  /// Returns the queue rank of a priority. For a repeat caller it is at least as urgent as a clinician's callback.
  func rank(of priority: Priority, for encounter: R4.Encounter) -> Int {
    encounter.repeatCaller == .yes ? min(priority.rank, Priority.clinicianCallbackRank) : priority.rank
  }
}
