public import FoundationEssentials
public import QuartetBase

/// Why an operation has no result, and what that means for it.
public struct EncounterError: Error, Hashable, Sendable, CustomStringConvertible {
  /// An open set: later versions add reasons.
  public struct Code: Hashable, Sendable, CustomStringConvertible {
    /// As over HTTP and in metrics.
    public let name: String
    package init(_ name: String) { self.name = name }

    /// There is no such resource.
    public static let notFound = Code("not-found")
    /// The resource has another version than was expected: read it again and decide anew.
    public static let conflict = Code("conflict")
    /// There is one already: ``EncounterError/about`` says which.
    public static let duplicate = Code("duplicate")
    /// Under this id the record of another person is stored, or something of another patient: it is no new version.
    public static let anothersRecord = Code("anothers-record")
    /// The resource was made or last changed by somebody else, so a plain write over FHIR does not replace it.
    public static let notOwner = Code("not-owner")
    /// The record says that the patient has died. Set `despiteDeath` if that is wrong.
    public static let deceased = Code("deceased")
    /// The resource's status does not allow it.
    public static let invalidTransition = Code("invalid-transition")
    /// A rule of the store would be broken: ``EncounterError/rule`` says which.
    public static let invariant = Code("invariant")
    /// Another has claimed it since, or the lease is over: claim it again.
    public static let leaseLost = Code("lease-lost")
    /// The request id was used before with other arguments.
    public static let requestReused = Code("request-reused")
    /// The request was carried out, and a restore has undone it. It never runs again under this id.
    public static let undone = Code("undone")
    /// The call is archived. Once it is recalled, the request can be sent again.
    public static let archived = Code("archived")
    /// What was given is wrong: ``EncounterError/path`` says where.
    public static let invalid = Code("invalid")
    /// The request's time is ahead of the clock: ``Request/at`` says when it happened.
    public static let aheadOfTime = Code("ahead-of-time")
    /// More than one transaction takes.
    public static let tooMuch = Code("too-much")
    /// No majority answered. The same request may be sent again.
    public static let unavailable = Code("unavailable")
    /// The deadline passed. The same request may be sent again.
    public static let deadline = Code("deadline")
    /// The cluster was restored or replaced. No retry with this client helps: make a new client and a new store.
    public static let clusterReplaced = Code("cluster-replaced")
    /// The index keys are not those that the store's rows were made with, or a keyspace has a false seal.
    public static let wrongIndexKeys = Code("wrong-index-keys")
    /// The caller's roles lack a right to one of the rows, or its certificate is refused.
    public static let unauthorised = Code("unauthorised")
    /// What is stored does not make sense: run `encounters check`.
    public static let damaged = Code("damaged")

    public var description: String { name }
  }

  public var code: Code
  public var outcome: Outcome
  /// What went wrong and what to do, for people. It never holds a patient's data.
  public var message: String
  /// Resources concerned, as `Type/id`.
  public var about: [String]
  /// The number of the rule, as `encounters check` reports it; of ``Code/invariant``.
  public var rule: Int?
  /// Where in the resource that was given, in FHIRPath's form; of ``Code/invalid``.
  public var path: String?
  /// Whether a ``Code/conflict`` is about the version that the request expects.
  package var isWrongVersion = false
  /// The row that a ``Code/damaged`` is about, where that is known.
  var row: Key?
  /// The reservation of a number that another record holds.
  var takenClaim: RowAddress?
  /// Whether an ``Code/unavailable`` stands for a failure that no retry fixes, such as a closed client.
  var isPermanent = false

  public init(
    _ code: Code, _ message: String, about: [String] = [], rule: Int? = nil, path: String? = nil,
    outcome: Outcome = .notApplied
  ) {
    self.code = code
    self.outcome = outcome
    self.message = message
    self.about = about.map { $0.shortened(to: TextLimit.name) }
    self.rule = rule
    self.path = path
  }

  /// Whether the same request may succeed later, without anybody changing anything. Retrying it under the same id is
  /// safe, whatever the ``outcome``.
  ///
  /// ```swift
  /// catch let error as EncounterError where error.isRetryable { outbox.append(request) }
  /// ```
  @_disfavoredOverload
  public var isRetryable: Bool { (code == .unavailable && !isPermanent) || code == .deadline }

  public var description: String {
    let rule = rule.map { " of rule \($0)" } ?? ""
    let path = path.map { " at \($0)" } ?? ""
    return "\(code)\(rule)\(path) (\(outcome)): \(message)" + (about.isEmpty ? "" : " [\(about.joined(separator: ", "))]")
  }
}

extension EncounterError: LocalizedError {
  /// The same as ``description``, so that `localizedDescription` gives the code, the outcome and the message.
  public var errorDescription: String? { description }
}

extension EncounterError {
  static let requestRecordGone = EncounterError(.unavailable, "the request's record no longer exists: try again")

  static func notFound(_ type: String, _ id: ResourceID) -> EncounterError {
    EncounterError(.notFound, "there is no such \(type)", about: ["\(type)/\(id)"])
  }

  static func wrongVersion(_ found: UInt64, not expected: UInt64, of reference: String) -> EncounterError {
    var error = EncounterError(.conflict, "the resource has version \(found), not \(expected): read it again", about: [reference])
    error.isWrongVersion = true
    return error
  }

  /// An id that was not made here names one in each of several nations.
  static func ambiguous(_ type: String, _ id: ResourceID, _ homes: [Nation]) -> EncounterError {
    let names = homes.map(\.description).joined(separator: " and ")
    return EncounterError(
      .conflict, "\(names) each have a \(type) with this id: specify the nation", about: ["\(type)/\(id)"])
  }

  package static func inactive(_ id: ResourceID) -> EncounterError {
    EncounterError(
      .conflict,
      "the patient's record is inactive: make it active with 'quartet patient amend', or merge it into the one in use. "
        + "Meanwhile, you can open the call for an unidentified patient and link it later", about: ["\(R4.Patient.type)/\(id)"])
  }

  static func invalid(_ path: String, _ message: String) -> EncounterError {
    EncounterError(.invalid, message, path: path)
  }

  static func broken(rule: Int, _ message: String, _ about: [String] = []) -> EncounterError {
    EncounterError(.invariant, message, about: about, rule: rule)
  }

  static func unreadable(_ type: String, _ id: ResourceID, row: Key) -> EncounterError {
    var error = damaged("a stored resource cannot be read", ["\(type)/\(id)"])
    error.row = row
    return error
  }

  static func damaged(_ what: String, _ about: [String] = []) -> EncounterError {
    EncounterError(.damaged, "\(what): run `encounters check`, and see 'Records were overwritten' in RECOVERY.md", about: about)
  }
}
