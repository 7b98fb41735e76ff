import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetModel
import QuartetWire

/// Decides for one request whether the caller may see the data of certain patients.
///
/// A caller needs a break-glass reason to see a record that is restricted or could not be checked. Code that returns a
/// person's data consults this first, and builds its access log entries here.
struct RestrictedAccessCheck: Sendable {
  private let call: RequestContext
  private let restrictions: [Access.Subject: RestrictionStatus]

  static let advice: String = "give your reason in 'X-Break-Glass'. It is recorded with your name"

  /// Looks up which of the subjects are restricted.
  /// - Parameter store: must use the server's own permissions, and be as up to date as the data in the response.
  init(for call: RequestContext, about subjects: Set<Access.Subject>, in store: StoreContext, timeout: Interval) async {
    self.call = call
    // Use a short timeout if the caller gave a break-glass reason, because the result then only affects the access log.
    restrictions = await store.within(call.breakGlass == nil ? timeout : AccessRecorder.patience).restrictions(
      of: subjects)
  }

  /// Returns whether data about these patients or encounters (`subjects`) is restricted, as one result for them all. If
  /// `subjects` is nil, the data's patient could not be determined, and the result is `.unchecked`.
  func restriction(of subjects: [Access.Subject]?) -> RestrictionStatus {
    subjects.map { RestrictionStatus($0.map { restrictions[$0] ?? .unchecked }) } ?? .unchecked
  }

  /// Returns the error for data with this restriction, or nil if the caller may see it.
  func refusal(_ restriction: RestrictionStatus) -> Problem? {
    guard call.breakGlass == nil else { return nil }
    return switch restriction {
    case .unrestricted: nil
    case .unchecked: .unavailable("could not check whether the record is restricted: retry, or \(Self.advice)")
    case .restricted:
      Problem(
        .forbidden, "restricted", "the patient's record, or one that may be theirs, is restricted: \(Self.advice)")
    }
  }

  /// Returns the access log entries for data that was shown: one for each subject, and one for each patient record
  /// whose restriction was overridden.
  func accesses(to subjects: [Access.Subject], _ restriction: RestrictionStatus, shown: String, types: Set<String> = [])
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

  func noteRefusal(_ restriction: RestrictionStatus) {
    for subject in restriction.subjects {
      call.oversight?.noteRefusal(
        of: call.pass?.name, user: try? call.agent().user, "a restricted record, without a reason",
        to: subject)
    }
  }
}

extension RestrictionStatus {
  fileprivate var subjects: [Access.Subject] {
    guard case .restricted(let records) = self else { return [] }
    return records.map { .patient($0, near: $0.home ?? .england) }
  }
}

extension RequestContext {
  /// Returns the warnings, hiding the allergy substances that the caller may not see. Each substance that is shown is
  /// logged as a read of that allergy.
  /// - Parameter isForCare: true if nothing may be hidden, as with the warnings of an operation.
  func disclosing(_ warnings: [EncounterWarning], isForCare: Bool) async -> [EncounterWarning] {
    let subjects = warnings.map { $0.owner.value.map { Access.Subject.patient($0, near: $0.home ?? .england) } }
    let clearance = await RestrictedAccessCheck(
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

  /// Requires a reason for a change that may remove the protection of a restricted patient's data, and logs it.
  /// - Parameters:
  ///   - successor: the patient who receives the data in a link or merge. Links and merges are needed for care, so they
  ///     proceed even if the restriction could not be checked.
  ///   - reason: the operation's own reason, which is used if there is no break-glass reason.
  func authoriseLiftingRestriction(
    from subject: Access.Subject, to successor: Access.Subject? = nil, reason: String? = nil
  )
    async throws(Problem)
  {
    let clearance = await RestrictedAccessCheck(
      for: self, about: [subject, successor ?? subject], in: cluster, timeout: timeout / 2)
    let restriction = clearance.restriction(of: [subject])
    guard restriction != .unrestricted else { return }
    if let successor, clearance.restriction(of: [successor]).isRestricted { return }
    // No reason is needed to merge a record that is restricted only by its own label. The merge copies that label to
    // the surviving record, so the data stays protected.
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
