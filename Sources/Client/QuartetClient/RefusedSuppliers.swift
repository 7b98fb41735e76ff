public import QuartetBase
package import QuartetJSON

extension QuartetClient {
  /// The suppliers whose nodes a client does not talk to, whatever the cluster says. The client recognises a supplier
  /// by the node's certificate, so this needs TLS.
  public struct RefusedSuppliers: Hashable, Sendable {
    /// The suppliers' names, in any letter case.
    public var names: Set<String>
    /// The SHA-256 hashes of the public keys of refused authorities and nodes. They keep a supplier's old certificates
    /// out after its name is removed.
    public var keys: Set<Digest>

    public init(names: Set<String> = [], keys: Set<Digest> = []) {
      self.names = names
      self.keys = keys
    }
  }
}

extension QuartetClient.RefusedSuppliers {
  package var isEmpty: Bool { names.isEmpty && keys.isEmpty }

  /// The names as certificates spell them.
  package var labels: Set<String> { Set(names.map { Principal.label(ofSupplier: $0) }) }

  package var revocations: Revocations {
    Revocations(keys: keys, names: Dictionary(uniqueKeysWithValues: labels.map { ($0, []) }))
  }

  /// Describes a name that no certificate can have, and that would therefore refuse nobody.
  var problem: String? {
    let odd: String? = names.sorted().first { !Principal.isPart(Principal.label(ofSupplier: $0)) }
    return odd.map { "\(JSONValue.string($0).text()) is not a supplier's name" }
  }

  package func union(_ other: Self) -> Self { Self(names: labels.union(other.labels), keys: keys.union(other.keys)) }

  /// Reads the field `refused` of a cluster file. A mistake in it is an error, because it would let a supplier in.
  package init(inClusterFile document: JSONValue) throws(ClusterFileError) {
    self.init()
    guard let field = document["refused"] else { return }
    let shape = ClusterFileError(description: #""refused" must have the form {"suppliers": ["B"], "keys": []}"#)
    guard case .object(let members) = field else { throw shape }
    for member in members {
      guard let list = member.value.array, list.allSatisfy({ $0.string != nil }) else { throw shape }
      for text in list.compactMap(\.string) {
        if member.name == "suppliers" {
          names.insert(text)
        } else if member.name != "keys" {
          throw shape
        } else if let key = Digest(hexadecimal: text.lowercased()) {
          keys.insert(key)
        } else {
          throw ClusterFileError(description: #"each of the "keys" in "refused" must be 64 hexadecimal digits"#)
        }
      }
    }
    if let problem { throw ClusterFileError(description: #"in "refused", \#(problem)"#) }
  }

  package var json: JSONValue {
    [
      "suppliers": .array(labels.sorted().map { .string($0) }),
      "keys": .array(keys.map(\.description).sorted().map { .string($0) }),
    ]
  }
}
