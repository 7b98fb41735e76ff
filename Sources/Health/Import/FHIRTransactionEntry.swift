package import QuartetEncounters
package import QuartetJSON

/// One POST or PUT entry of a FHIR transaction.
package struct FHIRTransactionEntry: Sendable {
  package var resource: JSONValue
  package var fullURL: String?
  /// How the sender identifies the resource: by the id in a PUT's URL, or by the identifier in a search condition. Nil
  /// if there is neither, or if the condition is on an NHS, CHI or H&C number.
  package var name: SourceID?
  /// The stored resource that ``name`` resolves to, if any.
  package var match: ResourcesBySenderID.Match?
  /// All records found when ``name`` was looked up, for detecting a concurrent write. See ``ResourcesBySenderID/seen``.
  package var seen: Set<ResourceID> = []
  /// True if ``name`` has no match, but an operation stored a resource with that identifier.
  package var isIdentifierOfOperation: Bool = false
  /// True for a PUT.
  package var replaces: Bool = false
  /// True for a conditional create, which leaves an existing resource unchanged.
  package var isConditionalCreate: Bool = false
  package var expectedVersion: UInt64?

  package init(_ resource: JSONValue) { self.resource = resource }

  package var type: String { resource["resourceType"]?.string ?? "" }

  /// True if ``match`` is the stub of an archived call, or a resource that has left with its call.
  package var matchesArchived: Bool {
    guard let match else { return false }
    guard let json = match.json else { return ArchivableResources.types.contains(type) }
    return R4.Encounter(json: json)?.archiveFile != nil
  }
}
