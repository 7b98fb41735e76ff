import QuartetBase

/// Selects entries of the access log. All conditions must hold.
package struct AccessQuery: Sendable {
  package enum Kind: Sendable, CaseIterable { case read, write, refusal }

  /// The patient whose entries to select. The id ``Access/everybody`` selects the entries that have no single patient,
  /// such as reads of multi-patient lists.
  package var patient: ResourceID?
  /// Selects by who made the access: a user, a display name, an OpenID Connect issuer or session, a principal's full
  /// name or last component, a principal prefix that ends with a slash, or a supplier.
  package var reader: String?
  package var from: Instant?
  package var before: Instant?
  /// If true, selects only accesses that opened a restricted record or lifted its restriction.
  package var isBreakGlass: Bool = false
  package var kinds: Set<Kind> = Set(Kind.allCases)

  package init(patient: ResourceID? = nil) { self.patient = patient }

  func admits(_ access: RecordedAccess) -> Bool { admitsForAnyReader(access) && admitsReader(of: access) }

  func admitsForAnyReader(_ access: RecordedAccess) -> Bool {
    if let from, access.at < from { return false }
    if let before, access.at >= before { return false }
    if isBreakGlass, access.breakGlass == nil, !access.liftsRestriction { return false }
    return kinds.contains(access.isRefused ? .refusal : access.isRead ? .read : .write)
  }

  /// Whether a listing can stop at this cursor, which begins with a time in milliseconds. That saves reading months of
  /// entries under ``Access/everybody``. A patient's listing cannot stop, because a recent entry from a paper form is
  /// indexed under the form's time. The extra hour allows for a writer whose clock is slow.
  func excludesEntries(before cursor: String?) -> Bool {
    guard patient?.text == Access.everybody, let from, let time = Int64(cursor?.prefix { $0 != "/" } ?? "") else {
      return false
    }
    return time < from.adding(seconds: -3_600).milliseconds
  }

  /// Returns true if the access matches the `reader` filter. It also matches the server that it went through, which has
  /// seen the same data, and the server that signed its session.
  func admitsReader(of access: RecordedAccess) -> Bool {
    guard let reader = reader?.lowercased() else { return true }
    let supplier = reader.contains("/") ? reader : Principal.label(ofSupplier: reader)
    let prefix = supplier.hasSuffix("/") ? supplier : supplier + "/"
    let principals = [access.agent.software, access.certificate, access.agent.sessionSigner].compactMap {
      $0?.lowercased()
    }
    let user: String = access.agent.user.lowercased()
    // A person from an identity provider is logged as ISSUER#SUBJECT, and is found by either part.
    return user == reader || user.hasPrefix(reader + "#") || user.hasSuffix("#" + reader)
      || access.agent.displayName?.lowercased() == reader || access.agent.session == reader
      || principals.contains { $0 == reader || $0.hasPrefix(prefix) || $0.hasSuffix("/" + reader) }
  }
}

/// One page of access log entries. A search returns early to meet its timeout, so a short or empty page may still be
/// followed by another.
package struct AccessPage: Sendable {
  package var accesses: [RecordedAccess] = []
  /// The cursor of the next page, or nil on the last page.
  package var next: String?
  /// Other Patient records that may describe the same person. Their log entries are not included.
  package var possible: [ResourceID] = []
  /// Warnings about entries that are missing because they are archived.
  package var warnings: [EncounterWarning] = []
  /// One placeholder entry for each archived call, for APIs that cannot return `warnings`.
  var archivings: [RecordedAccess] = []
}
