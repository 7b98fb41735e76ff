package import QuartetEncounters
package import QuartetJSON

/// One POST or PUT of a sender's transaction.
package struct SentEntry: Sendable {
  package var resource: JSONValue
  package var fullURL: String?
  /// The id in a PUT's URL, or the identifier of a condition. A patient's national number needs none.
  package var name: SourceID?
  /// What the store has under that name.
  package var match: SenderLookup.Match?
  /// See ``SenderLookup/seen``.
  package var seen: Set<ResourceID> = []
  /// Whether it is a PUT.
  package var replaces: Bool = false
  /// Whether the caller expects that it may exist and stay as it is.
  package var isConditionalCreate: Bool = false
  package var expectedVersion: UInt64?

  package init(_ resource: JSONValue) { self.resource = resource }

  package var type: String { resource["resourceType"]?.string ?? "" }
}
