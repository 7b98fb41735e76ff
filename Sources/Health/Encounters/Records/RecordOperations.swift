public import QuartetBase
public import QuartetJSON

/// Stores resources as they are, with the ids they have: bulk import, and types that no operation makes. Each becomes the
/// next version of what is there; one that is there already, byte for byte, is left alone. A patient's record never becomes
/// another person's, whatever is asked for.
public struct StoreResources: EncounterOperation {
  public static let name = "storeResources"
  public var nation: Nation
  /// Each with `resourceType` and `id`.
  public var resources: [JSONValue]
  /// Whether a resource that differs from the stored one replaces it, or is refused (`duplicate`).
  public var replaces: Bool
  /// Ids of sources that mean records of this nation: those given here, or such that are stored. Nil: none.
  public var links: [SourceLink]?

  public init(at nation: Nation, _ resources: [JSONValue], replaces: Bool = false, links: [SourceLink] = []) {
    self.nation = nation
    self.resources = resources
    self.replaces = replaces
    self.links = links.isEmpty ? nil : links
  }

  public var home: Nation? { nation }
}
