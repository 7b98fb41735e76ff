import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// The resources of one import, their names and their references. It is complete before the first resource is stored,
/// so the order of files and lines does not matter.
///
/// It does not hold the resources themselves: some hundred bytes for each, and for patients what identifies the
/// person.
struct Catalogue {
  /// A resource of the import.
  struct Node {
    var type: String
    /// The id that it has, or that follows from its entry or its content.
    var id: String
    /// The name that other resources refer to; nil for a placeholder.
    @CompactPlace var name: Int?
    /// The source whose ids it and its references use: an index into ``sources``.
    @Compact var source: Int
    @Compact var input: Int
    @Compact var line: Int
    /// Of a bundle's entry.
    @CompactPlace var entry: Int?
    @Compact var order: Int
    @CompactPlace var bundle: Int?
    /// The bundle asks the server to create it (POST), so its id is valid within the bundle only.
    var isPlaceholder: Bool
    var isConditional: Bool
    /// Its references, in ``references``: the first, and how many.
    @Compact var firstReference = 0
    @Compact var referenceCount = 0
    /// Hashes of its content, without and with its references.
    var content: Int
    var whole: Int
    /// For a patient: an index into ``people``.
    @CompactPlace var person: Int? = nil
    /// The nation according to its id, tag or patient number, and according to a number beside a reference.
    var statedHome: Nation?
    var impliedHome: Nation?
    /// The first resource of the same name, if this is not the first.
    @CompactPlace var first: Int? = nil
    /// Higher than the levels of all resources that it refers to.
    @Compact var level = 0

    /// The record that it updates or creates; nil until ``RecordFinder`` has decided.
    var record: ResourceID?
    /// The record came from another source and is not changed by this resource.
    var isLinked = false
    /// The patient or the EPS item of this import whose record it shares.
    @CompactPlace var holder: Int? = nil
    /// The record that its id means, if that was merged into ``record`` since.
    var mergedRecord: ResourceID?
    /// The store has all that it says, so nothing is written.
    var isSettled = false
    /// Its id means another record than its item number does.
    var isIDTaken = false
    /// The record exists already.
    var isThere = false
    /// The stored resource is the same except for references that an earlier import did not resolve.
    var isMended = false
    /// Why it is refused, as an index into ``refusals``, and whether the report has it.
    @CompactPlace var refusal: Int? = nil
    var isTold = false
    /// The stored record that has the same id without a source and belongs to another patient. The id is ambiguous
    /// from now on.
    var disputed: ResourceID?
  }

  /// An id that resources of the import use, for a resource of the import or another one.
  struct Name {
    var type: String
    var id: String
    @Compact var source: Int
    /// The first resource of the name.
    @CompactPlace var node: Int? = nil
    /// Different resources of the import have this name. Then a reference means the one in its own input.
    var isDisputed = false
    /// For a name without a resource in the import: what the store has.
    var found = Finding.unknown
    /// The resource that created the record of this id, by nation.
    var holders: [Nation: Int] = [:]
  }

  enum Finding: Hashable {
    case unknown
    case record(ResourceID)
    /// Several nations have a resource of this id.
    case namesakes([Nation])
    /// The id may belong to another supplier; the reason.
    case unsafe(String)
  }

  struct Reference {
    enum Role {
      case patient, encounter, other
      /// A patient who is named by an identifier or is contained. The resource is stored even if nobody is found.
      case described
      /// The links `replaced-by` and `replaces` of a patient.
      case successor, replaced
    }
    var role: Role
    /// Indexes into ``aliases``: for entries of the same bundle, and of any bundle.
    @CompactPlace var alias: Int? = nil
    @CompactPlace var urn: Int? = nil
    @CompactPlace var name: Int? = nil
    /// The patient number beside the reference, as a condition. It decides where the reference is ambiguous.
    @CompactPlace var beside: Int? = nil
  }

  /// What a reference means.
  enum Target: Hashable {
    case node(Int)
    /// A name that no resource of the import has.
    case name(Int)
    /// Several resources of the import have the name.
    case several
    case nothing
  }

  struct Bundle {
    /// SHA-256 over the entries in order; identifies the bundle.
    var digest = Digest.zero
    /// Nations according to its resources.
    var homes: Set<Nation> = []
    var home: Nation? { homes.count == 1 ? homes.first : nil }
  }

  /// Names of the inputs.
  var inputs: [String] = []
  private(set) var sources = [""]
  private(set) var names: [Name] = []
  var nodes: [Node] = []
  private(set) var references: [Reference] = []
  private(set) var people: [PersonIdentity] = []
  var bundles: [Bundle] = []
  /// By node, for those that name EPS items.
  var mentions: [Int: ItemMention] = [:]
  /// Why resources are refused.
  private(set) var refusals: [ImportRefusal] = []
  /// Maps the name of each number that resources ask for to the patient on record with it.
  var peopleOnRecord: [Int: [PersonOnRecord]] = [:]

  private var sourcePlaces = ["": 0]
  /// By input, the base URL of the source that it was given.
  private var bases: [Int: String] = [:]
  private var namePlaces: [Identifier: Int] = [:]
  private var aliasPlaces: [Identifier: Int] = [:]
  /// The node that each alias means; -1: none yet, -2: several.
  private var aliases: [Int] = []
  /// What a disputed name means in one input; -2: several resources.
  private var disputes: [Dispute: Int] = [:]
  private var types: [String: String] = [:]

  /// Resources whose name occurs more than once.
  private var versions: [Version: Int] = [:]

  private struct Version: Hashable {
    var name: Int
    var input: Int
    var whole: Int
  }

  private struct Dispute: Hashable {
    var name: Int
    var input: Int
  }

  // MARK: Names

  mutating func source(named name: String) -> Int {
    let name = name.hasPrefix(Self.sourceBase) ? String(name.dropFirst(Self.sourceBase.utf8.count)) : name
    if let place = sourcePlaces[name] { return place }
    sources.append(name)
    sourcePlaces[name] = sources.count - 1
    return sources.count - 1
  }

  /// The source of resources with this base URL. If an input was given a source, that is the one of the first base of its
  /// entries: many suppliers use the same base, such as `http://localhost:8080/fhir`.
  mutating func source(ofBase base: String, in input: Int, given: Int, isOfEntry: Bool) -> Int {
    if given != 0 {
      if isOfEntry, bases[input] == nil { bases[input] = base }
      if bases[input] == base { return given }
    }
    return source(named: base)
  }

  /// Prefix for references to resources that are not in the store, if the source has no URL.
  private static let sourceBase = "https://quartet.example/source/"

  /// The base URL of a source's resources.
  func base(of source: Int) -> String {
    sources[source].hasPrefix("http") ? sources[source] : Self.sourceBase + sources[source]
  }

  /// Records of a source with a URL may keep their ids, as long as the ids are free.
  func keepsIDs(_ source: Int) -> Bool { sources[source].hasPrefix("http") }

  /// The key of a resource in the store's map of source ids. For a placeholder it is the position in its bundle,
  /// because other bundles may use the same id.
  func sourceID(of node: Node) -> SourceID {
    guard node.isPlaceholder, let bundle = node.bundle else {
      return SourceID(source: sources[node.source], type: node.type, id: node.id)
    }
    return SourceID(
      source: "bundle \(bundles[bundle].digest.short)", type: node.type,
      id: "\(bundles[bundle].digest) \(node.entry ?? 0)")
  }

  private static func key(_ parts: String...) -> Identifier {
    var writer = ByteWriter()
    for part in parts { writer.text(part) }
    let digest = Digest(of: writer.bytes)
    return Identifier(high: digest.word0, low: digest.word1)
  }

  mutating func name(_ type: String, _ id: String, of source: Int) -> Int {
    let key = Self.key("name", sources[source], type, id)
    if let place = namePlaces[key] { return place }
    names.append(Name(type: interned(type), id: id, source: source))
    namePlaces[key] = names.count - 1
    return names.count - 1
  }

  /// The condition that finds a resource by an identifier. A patient's number has one spelling in it.
  static func condition(_ identifier: JSONValue?) -> String? {
    if let number = PatientNumber(identifier: identifier) { return condition(number) }
    guard let system = identifier?["system"]?.string, let value = identifier?["value"]?.string else { return nil }
    return "identifier=\(system)|\(value)"
  }

  static func condition(_ number: PatientNumber) -> String { "identifier=\(number.scheme.system)|\(number.digits)" }

  func knownName(_ type: String, _ id: String, of source: Int) -> Int? {
    namePlaces[Self.key("name", sources[source], type, id)]
  }

  private mutating func interned(_ type: String) -> String {
    if let known = types[type] { return known }
    types[type] = type
    return type
  }

  // MARK: Aliases

  /// The alias for a text within a bundle, or within all bundles (nil).
  mutating func alias(_ text: some StringProtocol, in bundle: Int?) -> Int {
    let key = Self.aliasKey(text, bundle)
    if let place = aliasPlaces[key] { return place }
    aliases.append(-1)
    aliasPlaces[key] = aliases.count - 1
    return aliases.count - 1
  }

  func knownAlias(_ text: some StringProtocol, in bundle: Int?) -> Int? { aliasPlaces[Self.aliasKey(text, bundle)] }

  private static func aliasKey(_ text: some StringProtocol, _ bundle: Int?) -> Identifier {
    key("alias", bundle.map { "\($0)" } ?? "", String(text))
  }

  mutating func setAlias(_ text: some StringProtocol, in bundle: Int?, to node: Int) {
    let place = alias(text, in: bundle)
    if aliases[place] == -1 { aliases[place] = node } else if aliases[place] != node { aliases[place] = -2 }
  }

  // MARK: Resources

  /// Adds a resource, unless the same input has an identical one.
  ///
  /// - Returns: its index in ``nodes``, or that of the identical one.
  mutating func add(_ node: Node, _ person: PersonIdentity?, _ references: [Reference]) -> Int {
    var node = node
    let place = nodes.count
    if let name = node.name {
      if let first = names[name].node {
        let before = Version(name: name, input: nodes[first].input, whole: nodes[first].whole)
        versions[before] = versions[before] ?? first
        let version = Version(name: name, input: node.input, whole: node.whole)
        if let same = versions[version] { return same }
        versions[version] = place
        node.first = first
        if let person, let before = nodes[first].person, person.obstacle(toReplacing: people[before]) != nil {
          dispute(name, first, place, of: node.input)
        }
      } else {
        names[name].node = place
      }
    }
    node.type = interned(node.type)
    (node.firstReference, node.referenceCount) = (self.references.count, references.count)
    self.references += references
    if let person {
      people.append(person)
      node.person = people.count - 1
    }
    nodes.append(node)
    return place
  }

  private mutating func dispute(_ name: Int, _ first: Int, _ other: Int, of input: Int) {
    names[name].isDisputed = true
    disputes[Dispute(name: name, input: nodes[first].input)] =
      disputes[Dispute(name: name, input: nodes[first].input)] ?? first
    let key = Dispute(name: name, input: input)
    disputes[key] = disputes[key] == nil ? other : -2
  }

  /// Marks names as disputed whose resources are about different patients.
  mutating func settleNames() {
    for (place, node) in nodes.enumerated() where node.person == nil {
      guard let name = node.name, let first = node.first, let patient = patient(of: place),
        let other = self.patient(of: first), patient != other
      else { continue }
      dispute(name, first, place, of: node.input)
    }
  }

  /// Registers a condition that finds a resource, such as one of its identifiers.
  mutating func setCondition(_ type: String, _ query: String, to node: Int) {
    let place = name(type, "?\(query)", of: 0)
    guard let first = names[place].node else {
      names[place].node = node
      return
    }
    if first == node || nodes[first].name != nil && nodes[first].name == nodes[node].name { return }
    // Patients with the same number are the same person.
    if let one = nodes[first].person, let other = nodes[node].person,
      people[one].agreesInNumber(with: people[other]) == true,
      people[other].contradictions(with: people[one]).isEmpty
    {
      return
    }
    names[place].isDisputed = true
  }

  mutating func setHolder(_ name: Int, _ node: Int, at home: Nation) { names[name].holders[home] = node }
  mutating func setFound(_ name: Int, _ finding: Finding) { names[name].found = finding }

  // MARK: References

  func target(of reference: Reference, from input: Int) -> Target {
    let target = plainTarget(of: reference, from: input)
    guard let beside = reference.beside else { return target }
    switch target {
    case .node: return target
    case .name(let name): if case .record = names[name].found { return target }
    case .several, .nothing: break
    }
    if let node = names[beside].node { return names[beside].isDisputed ? target : .node(node) }
    if case .record = names[beside].found { return .name(beside) }
    return target
  }

  private func plainTarget(of reference: Reference, from input: Int) -> Target {
    for alias in [reference.alias, reference.urn] {
      guard let alias, aliases[alias] != -1 else { continue }
      return aliases[alias] >= 0 ? .node(aliases[alias]) : .several
    }
    guard let place = reference.name else { return .nothing }
    let name = names[place]
    guard let node = name.node else { return .name(place) }
    guard name.isDisputed else { return .node(node) }
    guard let own = disputes[Dispute(name: place, input: input)], own >= 0 else { return .several }
    return .node(own)
  }

  func targets(of node: Int) -> [(role: Reference.Role, target: Target)] {
    let first = nodes[node].firstReference
    return references[first..<(first + nodes[node].referenceCount)].map {
      ($0.role, target(of: $0, from: nodes[node].input))
    }
  }

  /// What an absolute reference of a stored resource means, if the import knows it.
  func knownTarget(_ type: String, _ id: String, at base: String, from input: Int) -> Target? {
    guard let source = sourcePlaces[base], let name = knownName(type, id, of: source) else { return nil }
    return target(of: Reference(role: .other, name: name), from: input)
  }

  /// The patient of a resource.
  func patient(of node: Int) -> Target? { targets(of: node).first { $0.role == .patient }?.target }

  /// The condition by which a resource names its patient, if it has no reference to a record.
  func condition(describingPatientOf node: Int) -> String? {
    let first = nodes[node].firstReference
    let reference = references[first..<(first + nodes[node].referenceCount)].first { $0.role == .described }
    return reference?.name.map { String(names[$0].id.dropFirst()) }
  }

  /// The record that a reference means, stored or new.
  func record(of target: Target) -> ResourceID? {
    switch target {
    case .node(let node): return nodes[node].record
    case .name(let name): if case .record(let record) = names[name].found { return record } else { return nil }
    case .several, .nothing: return nil
    }
  }

  // MARK: Refusals

  func refusal(of node: Int) -> ImportRefusal? { nodes[node].refusal.map { refusals[$0] } }

  func place(of node: Int) -> ImportPlace {
    let one = nodes[node]
    return ImportPlace(source: inputs[one.input], line: one.line, entry: one.entry.map { "entry[\($0)]" } ?? "")
  }

  mutating func refuse(_ node: Int, _ code: String, _ reason: String) {
    refuse(node, ImportRefusal(place(of: node), nodes[node].order, code, reason, path: nodes[node].type))
  }

  /// Refuses a resource because it refers to a refused one. The reason names the first refused resource.
  mutating func refuse(_ node: Int, becauseOf other: Int) {
    guard let refusal = refusal(of: other), let issue = refusal.issues.first else { return }
    if issue.code == Self.referredCode { return refuse(node, Self.referredCode, issue.reason) }
    let path = issue.path.isEmpty ? "" : "\(issue.path): "
    refuse(
      node, Self.referredCode, "it refers to what is refused at \(refusal.place.short): \(path)\(issue.reason)")
  }

  static let referredCode = "referred"

  /// Refuses all resources that refer to a refused one, directly or indirectly.
  ///
  /// - Parameter order: all resources, targets of references first. Then one pass is enough, except for cycles.
  mutating func spreadRefusals(in order: [Int]) {
    var hasChanged = true
    while hasChanged {
      hasChanged = false
      for node in order where nodes[node].refusal == nil {
        for (_, target) in targets(of: node) {
          guard case .node(let other) = target, other != node, nodes[other].refusal != nil else { continue }
          refuse(node, becauseOf: other)
          hasChanged = true
          break
        }
      }
    }
  }

  mutating func refuse(_ node: Int, _ refusal: ImportRefusal) {
    guard nodes[node].refusal == nil else { return }
    refusals.append(refusal)
    nodes[node].refusal = refusals.count - 1
  }

  // MARK: Order

  /// Each level costs one more reading of the inputs. Longer chains of references share the last level.
  static let levelMax = 8

  /// Sets levels so that targets of references come first. In a cycle one of the resources comes first.
  ///
  /// - Returns: all indexes, targets of references first.
  mutating func setLevels() -> [Int] {
    var order: [Int] = []
    order.reserveCapacity(nodes.count)
    var state = [UInt8](repeating: 0, count: nodes.count)
    for root in nodes.indices where state[root] == 0 {
      var path: [(node: Int, targets: [Int], next: Int)] = [(root, before(root), 0)]
      state[root] = 1
      while let (node, targets, next) = path.last {
        guard next < targets.count else {
          nodes[node].level = min(
            targets.reduce(0) { state[$1] == 2 ? max($0, nodes[$1].level + 1) : $0 }, Self.levelMax)
          state[node] = 2
          order.append(node)
          path.removeLast()
          continue
        }
        path[path.count - 1].next += 1
        let target = targets[next]
        if state[target] == 0 {
          state[target] = 1
          path.append((target, before(target), 0))
        }
      }
    }
    return order
  }

  private func before(_ node: Int) -> [Int] {
    var found: [Int] = []
    for case (let role, .node(var other)) in targets(of: node) where role != .replaced {
      // Patients may refer to each other, and the one who makes a record must come first.
      if nodes[node].person != nil { other = nodes[other].holder ?? other }
      if other != node { found.append(other) }
    }
    found += [nodes[node].first, nodes[node].holder].compactMap { $0 }
    return found
  }
}
