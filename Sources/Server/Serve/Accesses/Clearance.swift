import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetModel
import QuartetRights
import QuartetWire

/// The guard's decision for one request. Whatever shows a person's data asks it first, and is logged through it.
struct Clearance: Sendable {
  private let call: Call
  private var restrictions: [Access.Subject: Restriction] = [:]

  static let advice: String = "give your reason in 'X-Break-Glass'. It is recorded with your name"

  /// - Parameter store: it has the server's own rights, and is as fresh as the answer.
  init(for call: Call, about subjects: Set<Access.Subject>, in store: GuardedStore, timeout: Interval) async {
    self.call = call
    guard call.isGuarded else { return }
    // With a reason the check only decides what the log says, which is not worth a long wait.
    restrictions = await store.restrictions(
      of: subjects, timeout: call.breakGlass == nil ? timeout : Oversight.patience)
  }

  /// - Parameter subjects: nil if nobody can tell whose the data is.
  func restriction(of subjects: [Access.Subject]?) -> Restriction {
    guard call.isGuarded else { return .unrestricted }
    return subjects.map { Restriction($0.map { restrictions[$0] ?? .unchecked }) } ?? .unchecked
  }

  /// Returns nil if the caller may see such data.
  func refusal(_ restriction: Restriction) -> Problem? {
    guard call.isGuarded, call.breakGlass == nil else { return nil }
    return switch restriction {
    case .unrestricted: nil
    case .unchecked: .unavailable("it could not be checked whether the record is restricted: retry, or \(Self.advice)")
    case .restricted:
      Problem(
        .forbidden, "restricted", "the patient's record, or one that may be theirs, is restricted: \(Self.advice)")
    }
  }

  /// Returns the log's entries for data that was shown. They include the records whose restriction was overridden.
  func accesses(to subjects: [Access.Subject], _ restriction: Restriction, shown: String, types: Set<String> = [])
    throws(Problem) -> [Access]
  {
    try Set(subjects + restriction.subjects).map { subject throws(Problem) in
      var access = try call.access(to: subject, shown: shown)
      access.types = types
      if restriction != .unrestricted { access.breakGlass = call.breakGlass }
      access.isUnchecked = restriction == .unchecked
      return access
    }
  }

  func noteRefusal(_ restriction: Restriction) {
    for subject in restriction.subjects {
      call.oversight?.noteRefusal(
        of: call.pass?.caller.principal, user: try? call.agent().user, "a restricted record, without a reason",
        to: subject)
    }
  }
}

extension Restriction {
  fileprivate var subjects: [Access.Subject] {
    guard case .restricted(let records) = self else { return [] }
    return records.map { .patient($0, near: $0.home ?? .england) }
  }
}

extension Pass {
  /// Whether the caller has this type for its work. An auditor reads it only by its right to read everything.
  func works(on type: String, in nation: Nation) -> Bool {
    func may(_ act: AccessRules.Act) -> Bool { refusal(of: act, in: "\(nation)") == nil }
    let key = Key("r/\(type)/any")
    guard may(.read(.range(RangeQuery(range: .all)))) else { return may(.read(.rows([key], revision: .zero))) }
    return may(.write(.transaction(Transaction(success: [.put(key: key, value: Value([]), wantsPrevious: false)]))))
  }
}

extension Call {
  var isGuarded: Bool { oversight?.guardsRestricted == true }

  /// Returns warnings as the caller may see them. To be told a substance is a read of that allergy.
  ///
  /// - Parameter isForCare: an operation's warnings are never withheld.
  func disclosing(_ warnings: [EncounterWarning], isForCare: Bool) async -> [EncounterWarning] {
    let subjects = warnings.map { $0.owner.value.map { Access.Subject.patient($0, near: $0.home ?? .england) } }
    let clearance = await Clearance(
      for: self, about: isForCare ? [] : Set(subjects.compactMap(\.self)), in: cluster, timeout: timeout)
    var warnings = warnings
    var accesses: [Access] = []
    for case (let index, let subject?) in subjects.enumerated() {
      let restriction = isForCare ? .unrestricted : clearance.restriction(of: [subject])
      if clearance.refusal(restriction) == nil,
        let entries = try? clearance.accesses(
          to: [subject], restriction,
          shown: warnings[index].about.first { $0.hasPrefix(R4.AllergyIntolerance.type) } ?? "",
          types: [R4.AllergyIntolerance.type])
      {
        accesses += entries
      } else {
        warnings[index].substance = EncounterWarning.withheldSubstance
      }
    }
    await oversight?.record(accesses)
    return warnings
  }

  /// Requires and logs a reason before a change after which a restricted person's data may be unguarded.
  ///
  /// - Parameters:
  ///   - successor: the patient to whom a link or merge gives the data. That is care, so a failed check does not stop it.
  ///   - reason: one that the operation itself states.
  func permitLifting(from subject: Access.Subject, to successor: Access.Subject? = nil, reason: String? = nil)
    async throws(Problem)
  {
    let clearance = await Clearance(
      for: self, about: [subject, successor ?? subject], in: cluster, timeout: timeout / 2)
    let restriction = clearance.restriction(of: [subject])
    guard restriction != .unrestricted else { return }
    if let successor, clearance.restriction(of: [successor]).isRestricted { return }
    // A merge carries a record's own label over.
    if successor != nil, case .patient(let id, _) = subject, restriction == .restricted(by: [id]) { return }
    let reason = breakGlass ?? reason?.unlessBlank
    if reason == nil, restriction.isRestricted || successor == nil, var refusal = clearance.refusal(restriction) {
      clearance.noteRefusal(restriction)
      refusal.message = "this change may lift a restriction, and " + refusal.message
      throw refusal
    }
    var accesses = try clearance.accesses(
      to: [subject], restriction, shown: "a change that may lift the restriction", types: ["change"])
    for index in accesses.indices { accesses[index].breakGlass = reason }
    await oversight?.record(accesses)
  }
}
