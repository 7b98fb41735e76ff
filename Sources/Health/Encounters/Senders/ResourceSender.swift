import QuartetBase
import QuartetIdentifiers
package import QuartetJSON

/// A caller of the FHIR server that sends resources. Each sender has its own namespace of ids and identifiers.
package struct ResourceSender: Hashable, Sendable, Encodable {
  /// The software name that is recorded for all callers in a cluster without TLS.
  package static let unauthenticated: String = "quartet serve"

  private let name: String

  /// Identifies the sender by the request's `software` field, in which the server records the caller's authenticated
  /// name.
  package init(software: String) { name = software }

  /// The source name under which this sender's ids are stored. It cannot collide with the source name of an import.
  package var source: String { "sender/" + (name == Self.unauthenticated ? "anonymous" : name) }

  package func name(_ type: String, id: String) -> SourceID { SourceID(source: source, type: type, id: id) }

  package func name(_ type: String, system: String, value: String) -> SourceID {
    name(type, id: "?identifier=\(system)|\(value)")
  }

  /// Returns the resource's identifiers as ids in this sender's namespace. A patient's national number is omitted,
  /// because it is the same for all senders and has its own index.
  package func names(ofIdentifiersIn resource: JSONValue) -> [SourceID] {
    let type: String = resource.resourceType ?? ""
    return resource.identifiers.compactMap { identifier in
      guard let system = identifier["system"]?.string, let value = identifier["value"]?.string,
        type != R4.Patient.type || PatientNumber(identifier: identifier) == nil
      else { return nil }
      return name(type, system: system, value: value)
    }
  }

  package func name(ofSubject reference: JSONValue) -> SourceID? {
    names(ofIdentifiersIn: ["resourceType": .string(R4.Patient.type), "identifier": reference["identifier"] ?? []])
      .first
  }

  func hasMade(_ record: RequestRecord) -> Bool { record.agent.software == name }

  /// Returns true if the request stored resources as this sender supplied them. Resources that the sender created
  /// through other operations do not count.
  func hasSent(_ record: RequestRecord) -> Bool {
    hasMade(record) && [StoreResources.name, SaveResources.name].contains(record.operation)
  }
}

extension SourceID {
  package var isIdentifier: Bool { id.hasPrefix("?") }
  /// The part of the id before `|`, which is the same for all identifiers of one system.
  var system: Substring { id.prefix { $0 != "|" } }
}

extension JSONValue {
  /// The resource's identifiers as an array, even for the few resource types that have a single identifier.
  var identifiers: [JSONValue] { self["identifier"].map { $0.array ?? [$0] } ?? [] }
}
