import QuartetBase
import QuartetIdentifiers
package import QuartetJSON

/// A caller of the FHIR server that sends resources. Each sender has its own namespace of ids and identifiers.
package struct ResourceSender: Hashable, Sendable, Encodable {
  /// The software name that is recorded for all callers in a cluster without TLS.
  package static let unauthenticated: String = "quartet serve"

  private static let anonymous: String = "anonymous"
  private static let sourcePrefix: String = "sender/"

  /// The name that a request of this sender has in its `software` field.
  package let name: String

  /// Identifies the sender by the request's `software` field, in which the server records the caller's authenticated
  /// name.
  package init(software: String) { name = software }

  /// Parses a caller's name as an administrator types it: a principal, or `anonymous` in a cluster without TLS.
  package init?(caller: String) {
    guard let name = caller == Self.anonymous ? Self.unauthenticated : Principal(caller)?.description else {
      return nil
    }
    self.name = name
  }

  /// Returns nil unless `source` is the ``source`` of a sender.
  package init?(source: String) {
    guard source.hasPrefix(Self.sourcePrefix) else { return nil }
    self.init(caller: String(source.dropFirst(Self.sourcePrefix.count)))
  }

  package var caller: String { name == Self.unauthenticated ? Self.anonymous : name }

  /// The source name under which this sender's ids are stored. It cannot collide with the source name of an import.
  package var source: String { Self.sourcePrefix + caller }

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
  /// The prefix of a made-up base URL for a source that is named by a word instead of a URL. A reference whose target
  /// is not in the cluster is stored as an absolute URL under this base, so that nobody takes it for their own id.
  package static let base: String = "https://quartet.example/source/"

  /// The types whose identifiers are indexed even if an operation stores them, so that a sender can search by them.
  package static let searchedTypes: [String] = [R4.Patient.type, R4.Encounter.type]

  /// The name of the row that says which sender has adopted an imported resource.
  static func adopter(of type: String, _ record: ResourceID) -> SourceID {
    SourceID(source: "", type: type, id: "?adopter-of=\(record)")
  }

  /// The name under which an operation indexes this identifier. Each call may make another record of one patient, so
  /// these have a row of their own, where they cannot make the sender's own record ambiguous.
  var inOperation: SourceID? {
    isIdentifier && Self.searchedTypes.contains(type)
      ? SourceID(source: source, type: type, id: "?operation" + id) : nil
  }

  package var isIdentifier: Bool { id.hasPrefix("?") }
  /// The part of the id before `|`, which is the same for all identifiers of one system.
  var system: Substring { id.prefix { $0 != "|" } }
}

extension JSONValue {
  /// The resource's identifiers as an array, even for the few resource types that have a single identifier.
  var identifiers: [JSONValue] { self["identifier"].map { $0.array ?? [$0] } ?? [] }
}
