/// What the interfaces must know of an operation besides its decision. No trait has a default, so that an operation does
/// not compile until it has stated each.
public struct OperationTraits<Operation>: Sendable {
  /// The types that callers create with this operation. A refused plain write of such a type names the operation.
  package let creates: [String]
  /// Whether the answer has ``Performed/allergyStatus``.
  package let readsAllergies: Bool
  /// Returns the changes that may lift a patient's restriction. Nil for an operation that makes none.
  package let lifts: (@Sendable (Operation) -> [RestrictionChange])?
}

/// A change after which a restricted patient's data may be unprotected. A FHIR server asks for a reason, and logs it.
package enum RestrictionChange: Sendable {
  /// A call or a record becomes another patient's.
  case moving(Access.Subject, to: ResourceID, reason: String?)
  /// A record gets another national number.
  case renumbering(ResourceID)
  /// A record gets this version.
  case replacing(ResourceID, with: R4.Patient)
}
