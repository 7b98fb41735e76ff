public import QuartetBase
public import QuartetJSON

/// A resource of any type.
public struct StoredJSON: Hashable, Sendable, Encodable {
  public var type: String
  public var id: ResourceID
  public var nation: Nation
  public var json: JSONValue

  package init(type: String, id: ResourceID, nation: Nation, json: JSONValue) {
    self.type = type
    self.id = id
    self.nation = nation
    self.json = json
  }
}
