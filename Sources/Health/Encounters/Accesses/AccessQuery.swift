import QuartetBase

/// Selects entries of the access log. All conditions must hold.
package struct AccessQuery: Sendable {
  package enum Kind: Sendable, CaseIterable { case read, write, refusal }

  /// The id ``Access/everybody`` stands for the reads of lists.
  package var patient: ResourceID?
  /// A user, a principal or its last part, a prefix that ends with a slash, or a supplier.
  package var reader: String?
  package var from: Instant?
  package var before: Instant?
  /// Whether only those are wanted that opened a restricted record or lifted its restriction.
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

  /// What a server has shown counts as that server's too, because whoever controls it has seen the same.
  func admitsReader(of access: RecordedAccess) -> Bool {
    guard let reader = reader?.lowercased() else { return true }
    let supplier = reader.contains("/") ? reader : Principal.label(ofSupplier: reader)
    let prefix = supplier.hasSuffix("/") ? supplier : supplier + "/"
    let principals = [access.agent.software, access.certificate].compactMap { $0?.lowercased() }
    return access.agent.user.lowercased() == reader
      || principals.contains { $0 == reader || $0.hasPrefix(prefix) || $0.hasSuffix("/" + reader) }
  }
}

/// A page may be short or empty and still have a next one, because a search returns before its time is up.
package struct AccessPage: Sendable {
  package var accesses: [RecordedAccess] = []
  /// Where the next page begins. It is nil after the last.
  package var next: String?
  /// The records that may be the patient's too. Their entries are not listed.
  package var possible: [ResourceID] = []
  /// They say which entries are archived.
  package var warnings: [EncounterWarning] = []
  /// The same for an answer that has no place for warnings: one entry for each archived call.
  var archivings: [RecordedAccess] = []
}
