import QuartetEncounters
import QuartetJSON

/// A resource from an input, with the fields of its bundle entry, if it has one.
struct ImportEntry {
  var resource: JSONValue
  var place: ImportPlace
  /// The sequence number of the line or bundle entry that contains the resource, from 1.
  var order: Int
  /// The index of a bundle's entry.
  var number: Int?
  var fullURL: String?
  var method: String?
  /// The query of a conditional create or a conditional update.
  var condition: String?
  /// The name of a condition in the entry's request that no import evaluates, such as `ifMatch`.
  private var unsupportedCondition: String?
  /// True for `"ifNoneMatch": "*"`: the entry must not replace another version.
  private(set) var isCreateOnly: Bool = false
  /// If set, the id that the resource has in its source system. The import then uses it instead of taking the id from
  /// the resource or its `fullUrl`.
  var assignedID: String?

  init(_ resource: JSONValue, _ place: ImportPlace, _ order: Int, entry: JSONValue? = nil, number: Int? = nil) {
    self.resource = resource
    self.place = place
    self.order = order
    self.number = number
    fullURL = entry?["fullUrl"]?.string
    method = entry?["request"]?["method"]?.string
    guard let request = entry?["request"] else { return }
    let query: Substring? = request["url"]?.string?.split(separator: "?", maxSplits: 1).dropFirst().first
    let queries: [String] = [request["ifNoneExist"]?.string, query.map(String.init)].compactMap(\.self)
    let conditions: [String] = queries.filter { !Self.criteria(in: $0).isEmpty }
    if !conditions.isEmpty { condition = conditions.joined(separator: "&") }
    isCreateOnly = method == "PUT" && condition == nil && request["ifNoneMatch"] == "*"
    let unsupported: [String] =
      ["ifMatch", "ifModifiedSince"] + (isCreateOnly ? [] : ["ifNoneMatch"]) + (method == "PUT" ? ["ifNoneExist"] : [])
    unsupportedCondition = unsupported.first { request[$0] != nil }
  }

  /// Returns the Bundle that a bundle's entry holds, if the import unpacks it. Stored whole, its medicines and allergies
  /// would be in no patient's record.
  static func nestedBundle(in entry: JSONValue) -> JSONValue? {
    guard let resource = entry["resource"], resource["resourceType"]?.string == "Bundle",
      ImportScanner.bundleTypes.contains(resource["type"]?.string ?? ""),
      [nil, "POST", "PUT"].contains(entry["request"]?["method"]?.string)
    else { return nil }
    return resource
  }

  /// Returns the Bundles that a resource holds in `contained` or in parameters, each with its path, and the resource that
  /// remains. A Parameters belongs to no patient, so it loses them. A contained Bundle stays, for the links to it.
  static func embeddedBundles(in resource: JSONValue) -> (holder: JSONValue, bundles: [(path: String, json: JSONValue)])
  {
    var bundles: [(path: String, json: JSONValue)] = []
    func search(_ resource: JSONValue, at path: String) {
      let found = embeddedBundles(in: resource).bundles.map { ("\(path).\($0.path)", $0.json) }
      bundles += nestedBundle(in: ["resource": resource]).map { [(path, $0)] } ?? found
    }
    func withoutBundles(_ holder: JSONValue, _ member: String, at path: String) -> JSONValue {
      var holder = holder
      let kept: [JSONValue] = holder.elements(member).enumerated().compactMap { number, parameter in
        let path: String = "\(path)\(member)[\(number)]"
        if let inner = parameter["resource"] { search(inner, at: "\(path).resource") }
        guard parameter["part"] != nil else { return nestedBundle(in: parameter) == nil ? parameter : Optional.none }
        let rest: JSONValue = withoutBundles(parameter, "part", at: "\(path).")
        return rest["part"] == nil ? Optional.none : rest
      }
      holder.setMember(member, to: .list(kept))
      return holder
    }
    for (number, inner) in resource.elements("contained").enumerated() { search(inner, at: "contained[\(number)]") }
    guard resource["resourceType"] == "Parameters" else { return (resource, bundles) }
    let holder: JSONValue = withoutBundles(resource, "parameter", at: "")
    return (bundles.isEmpty ? resource : holder, bundles)
  }

  var isConditionalCreate: Bool { condition != nil && method != "PUT" }

  /// Decodes a condition, given as `QUERY`, `TYPE?QUERY` or a full URL.
  private static func criteria(in text: String) -> SaveResources.CreateCondition.Query {
    ParsedFHIRReference.query(in: text).replacing("+", with: " ").split(separator: "&").map { item in
      let name: Substring = item.prefix { $0 != "=" }
      return (name: ParsedFHIRReference.plain(name), value: ParsedFHIRReference.plain(item.dropFirst(name.count + 1)))
    }.filter { !["_format", "_pretty"].contains($0.name) }
  }

  /// Returns the sender's identifier that the entry's condition searches for, if any.
  func conditionalName(of sender: ResourceSender) throws(SaveResources.CreateCondition.Fault) -> SourceID? {
    guard let condition else { return nil }
    return try sender.name(of: resource, under: Self.criteria(in: condition))
  }

  /// Returns why the import cannot evaluate the entry's condition, or nil if it can.
  func faultOfCondition(from sender: ResourceSender?) -> String? {
    if let unsupportedCondition { return "an import cannot evaluate '\(unsupportedCondition)' here: leave it out" }
    guard let query = condition.map(Self.criteria) else { return nil }
    if let sender {
      do { _ = try conditionalName(of: sender) } catch { return error.rawValue }
      return nil
    }
    guard SaveResources.CreateCondition(query) != nil else {
      return SaveResources.CreateCondition.Fault.unsupported.rawValue
    }
    // Every imported patient is matched by number, which fulfils a condition on that number.
    if type == R4.Patient.type, SaveResources.CreateCondition(query, for: type)?.isMet(by: resource) == true {
      return nil
    }
    return isConditionalCreate ? nil : "a conditional update needs a caller's identifiers: import it with --as CALLER"
  }

  var type: String { resource["resourceType"]?.string ?? "" }

  /// True if the resource's id is only valid within its bundle. In FHIR, the server assigns a new id to a resource that
  /// is created with POST.
  var isPlaceholder: Bool { assignedID == nil && (method == "POST" || fullURL != nil && resource["id"] == nil) }
}
