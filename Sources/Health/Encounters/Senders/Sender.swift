import QuartetBase
import QuartetIdentifiers
package import QuartetJSON

/// A caller of the FHIR server as a source. Its ids and identifiers mean nothing to any other caller.
package struct Sender: Hashable, Sendable, Encodable {
  /// The software of all callers in a cluster without TLS.
  package static let unauthenticated: String = "quartet serve"

  private let name: String

  /// The server records the authenticated name as the software.
  package init(software: String) { name = software }

  /// No source of an import has this form.
  package var source: String { "sender/" + (name == Self.unauthenticated ? "anonymous" : name) }

  package func name(_ type: String, id: String) -> SourceID { SourceID(source: source, type: type, id: id) }

  package func name(_ type: String, system: String, value: String) -> SourceID {
    name(type, id: "?identifier=\(system)|\(value)")
  }

  /// A patient's national number is left out, because it is the same for all senders and has its own index.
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

  /// Whether the request brought this sender's own copy of a resource. What its operations made is no such copy.
  func hasSent(_ record: RequestRecord) -> Bool {
    hasMade(record) && [StoreResources.name, SaveResources.name].contains(record.operation)
  }
}

extension SourceID {
  package var isIdentifier: Bool { id.hasPrefix("?") }
  /// Equal for identifiers of one system.
  var system: Substring { id.prefix { $0 != "|" } }
}

extension JSONValue {
  /// A few types have a single identifier instead of a list.
  var identifiers: [JSONValue] { self["identifier"].map { $0.array ?? [$0] } ?? [] }
}
