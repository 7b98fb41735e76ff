import QuartetModel
package import QuartetWire

/// A named set of permissions.
public struct Role: Hashable, Sendable {
  public let name: String
  public let rights: [Right]
  /// The quotas that this role sets. Zero means that it sets none for that resource.
  package private(set) var share: ResourceAmounts = ResourceAmounts()

  public init(_ name: String, _ rights: [Right]) {
    self.name = name
    self.rights = rights
  }

  package init(_ name: String, _ rights: [Right], share: ResourceAmounts) {
    self.init(name, rights)
    self.share = share
  }

  /// Whether the role has a permission that is specifically for the rows of encounters.
  package var isClinical: Bool {
    rights.contains { $0.keyspace != AccessRules.system && ReservedPrefixes.all.contains(where: $0.prefix.hasPrefix) }
  }

  func covers(_ need: RequiredPermission, in keyspace: String) -> Bool {
    rights.contains { $0.covers(need, in: keyspace) }
  }
}
