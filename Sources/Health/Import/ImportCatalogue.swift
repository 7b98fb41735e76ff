import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// The reference graph of one import. It is complete before the first resource is stored, so the order of files and
/// lines does not matter.
///
/// A *node* is a resource in the input. A *name* is a type and id within one source system. An *alias* is a text, such
/// as a `fullUrl`, by which bundle entries refer to each other. A *record* is the resource in the cluster that a node
/// creates or updates.
///
/// The catalogue does not hold resource bodies. It keeps a few hundred bytes for each, plus the identifying details of
/// patients.
struct ImportCatalogue {
  /// A resource of the import.
  struct ResourceNode {
    var type: String
    /// The resource's own id, or one derived from its bundle entry or its content.
    var id: String
    /// The index in ``names`` of the type and id by which other resources refer to this one. Nil if the id is local to
    /// a bundle.
    @CompactOptionalIndex var name: Int?
    /// The source system in which this resource's id and references are valid, as an index into ``sources``.
    @CompactInt var source: Int
    @CompactInt var input: Int
    @CompactInt var line: Int
    /// The resource's position in its bundle, if it is in one.
    @CompactOptionalIndex var entry: Int?
    @CompactInt var order: Int
    @CompactOptionalIndex var bundle: Int?
    /// True if the resource's id is local to its bundle, typically because the entry asks the server to create it
    /// (POST).
    var isPlaceholder: Bool
    var isConditional: Bool
    /// The start and length of this resource's range in ``references``.
    @CompactInt var firstReference = 0
    @CompactInt var referenceCount = 0
    /// Hashes of the resource: `content` ignores its references, and `whole` includes them.
    var content: Int
    var whole: Int
    /// For a valid Patient resource, the index of its identifying details in ``people``.
    @CompactOptionalIndex var person: Int? = nil
    /// `statedHome` is the nation given by the resource's own id, tag or patient number. `impliedHome` is the nation
    /// given by a patient number in one of its references.
    var statedHome: Nation?
    var impliedHome: Nation?
    /// The index of the first node with the same source, type and id, or nil if this node is the first.
    @CompactOptionalIndex var first: Int? = nil
    /// The pass in which this resource is stored, so that it follows the resources it refers to. See ``setLevels()``.
    @CompactInt var level = 0

    /// The id of the stored resource that this one updates or creates. Nil until ``RecordFinder`` has decided.
    var record: ResourceID?
    /// True if this patient was matched to an existing record, such as another source's, and does not replace it.
    var isLinked = false
    /// The index of another imported patient or prescription item that is stored in the same record as this one.
    @CompactOptionalIndex var holder: Int? = nil
    /// Set if this patient's id leads to a stored record that has been merged into another. This is then the id of the
    /// merged record, and ``record`` is the id of the surviving one.
    var mergedRecord: ResourceID?
    /// True if the cluster already has this resource's content, so that it need not be written.
    var isSettled = false
    /// True for a sender's patient whose national number has been corrected in the record. It must not replace that.
    var hasFormerNumber = false
    /// True if this prescription item's number and its id lead to different stored resources. The number decides which
    /// one is updated, and the import stores no new mapping for the id.
    var isIDTaken = false
    /// True if this resource does not create its record, because the record is stored already or another imported
    /// patient creates it.
    var isThere = false
    /// True if an earlier import has mapped the resource's id to a record, which may since have been archived.
    var isMapped: Bool = false
    /// True if the mapping says that the record is the sender's own, and was not merely matched to its patient.
    var isSendersOwn: Bool = false
    var isEnteredInError: Bool = false
    /// True if the stored resource is the same except for references that an earlier import left unresolved. It is then
    /// replaced even without `--replace`.
    var isMended = false
    /// The reason for rejecting the resource, as an index into ``refusals``. `isTold` is true if it is already
    /// reported.
    @CompactOptionalIndex var refusal: Int? = nil
    var isTold = false
    /// Set if this resource was imported without `--source`, and its id collides with a record about a different
    /// patient. Holds that record's id, which the import then marks as ambiguous.
    var disputed: ResourceID?
  }

  /// A type and id within one source, as used by a resource or a reference. The import need not contain that resource.
  /// An id that starts with `?` is a search condition.
  struct SourceResourceName {
    var type: String
    var id: String
    @CompactInt var source: Int
    /// The first node that has this name, or nil if the import has none.
    @CompactOptionalIndex var node: Int? = nil
    /// True if different resources in the import have this name. A reference then resolves to the one in its own file.
    var isDisputed = false
    /// The result of looking the name up in the cluster, if no resource in the import has it.
    var found = NameLookupResult.unknown
    /// For each nation, the index in ``nodes`` of the imported resource that is first to be stored there under this
    /// name.
    var holders: [Nation: Int] = [:]
  }

  enum NameLookupResult: Hashable {
    case unknown
    case record(ResourceID)
    /// The id exists in each of these nations, so it is ambiguous.
    case namesakes([Nation])
    /// The match cannot be trusted, for example because another supplier may use the same id. Carries the reason.
    case unsafe(String)
  }

  struct Reference {
    enum Role {
      case patient, encounter, other
      /// A reference that describes the patient, by an identifier or a contained Patient, instead of giving a record's
      /// id. The referring resource is stored even if no patient record fits the description.
      case described
      /// The targets of a Patient's `replaced-by` and `replaces` links, respectively.
      case successor, replaced
    }
    var role: Role
    /// Indexes into ``aliases``: `alias` finds an entry of the same bundle, and `urn` an entry of any bundle.
    @CompactOptionalIndex var alias: Int? = nil
    @CompactOptionalIndex var urn: Int? = nil
    @CompactOptionalIndex var name: Int? = nil
    /// The NHS, CHI or H&C number that a FHIR Reference gives in `identifier`, beside its `reference` URL, as an index
    /// into ``names``. The patient is looked up by this number if the URL is ambiguous or matches nothing.
    @CompactOptionalIndex var beside: Int? = nil
  }

  /// The result of resolving a reference.
  enum ResolvedReference: Hashable {
    case node(Int)
    /// The target is outside the import. Carries its index in ``names``.
    case name(Int)
    /// The reference is ambiguous, because it matches several resources in the import.
    case several
    case nothing
  }

  struct Bundle {
    /// SHA-256 over the entries in order; identifies the bundle.
    var digest = Digest.zero
    /// For a nested bundle, its path in the resource or bundle that was read.
    var path: String?
    /// For a nested bundle, the index of the one that holds it.
    var parent: Int?
    /// The home nations that the bundle's resources state or imply.
    var homes: Set<Nation> = []
    var home: Nation? { homes.count == 1 ? homes.first : nil }

    func path(ofEntry number: Int) -> String { (path.map { $0 + "." } ?? "") + "entry[\(number)]" }
  }

  /// Names of the inputs.
  var inputs: [String] = []
  private(set) var sources = [""]
  private(set) var names: [SourceResourceName] = []
  var nodes: [ResourceNode] = []
  private(set) var references: [Reference] = []
  private(set) var people: [PersonIdentity] = []
  var bundles: [Bundle] = []
  /// The electronic prescription (EPS) item numbers in each node that has any.
  var mentions: [Int: PrescriptionItemInfo] = [:]
  /// The sender whose own ids the resources have, in a FHIR transaction or an import in a caller's name.
  var sender: ResourceSender?
  /// The sources that stand for `sender`: its own, and the base URLs of its entries.
  var sendersSources: Set<Int> = []
  /// For each conditional write of an import in a caller's name, the identifier that it searches for. The value is nil
  /// for an NHS, CHI or H&C number.
  var conditions: [Int: SourceID?] = [:]
  /// Why resources are refused.
  private(set) var refusals: [ImportRefusal] = []
  /// For each patient number that is referred to, the stored patients who have it. Keyed by index into ``names``.
  var peopleOnRecord: [Int: [StoredPerson]] = [:]
  /// The same for inactive records, which a source may still refer to.
  var formerHolders: [Int: [ResourceID]] = [:]

  private var sourcePlaces = ["": 0]
  /// For each input that was given a `--source`, the server base URL that is treated as that same source. Keyed by the
  /// input's index.
  private var bases: [Int: String] = [:]
  private var namePlaces: [Identifier: Int] = [:]
  private var aliasPlaces: [Identifier: Int] = [:]
  /// For an alias of a nested bundle, the same alias in the bundle that holds it.
  private var outerAliases: [Int: Int] = [:]
  /// The node that each alias resolves to: -1 if there is none yet, and -2 if there are several.
  private var aliases: [Int] = []
  /// Resolves a type and id that different resources of the import share. For each such name and input file, holds the
  /// index of that file's resource, or -2 if the file itself has several.
  private var disputes: [AmbiguousNameKey: Int] = [:]
  private var types: [String: String] = [:]

  /// The nodes whose name occurs more than once, keyed so that exact duplicates within an input can be detected.
  private var versions: [DuplicateKey: Int] = [:]

  private struct DuplicateKey: Hashable {
    var name: Int
    var input: Int
    var whole: Int
  }

  private struct AmbiguousNameKey: Hashable {
    var name: Int
    var input: Int
  }

  // MARK: Names

  mutating func source(named name: String) -> Int {
    let name = String(name.trimmingPrefix(SourceID.base))
    if let place = sourcePlaces[name] { return place }
    sources.append(name)
    sourcePlaces[name] = sources.count - 1
    return sources.count - 1
  }

  /// Returns the source of resources with this base URL.
  ///
  /// If the user gave a source for the input, the first base URL among its entries maps to that source. The URL alone
  /// is not enough, because many suppliers use the same one, such as `http://localhost:8080/fhir`.
  mutating func source(ofBase base: String, in input: Int, given: Int, isOfEntry: Bool) -> Int {
    if given != 0 {
      if isOfEntry, bases[input] == nil { bases[input] = base }
      if bases[input] == base { return given }
    }
    return source(named: base)
  }

  /// The base URL of a source's resources.
  func base(of source: Int) -> String {
    sources[source].hasPrefix("http") ? sources[source] : SourceID.base + sources[source]
  }

  /// True if the source is named by a URL. Resources from such a source may keep their original ids, unless those are
  /// taken or are plain numbers.
  func keepsIDs(_ source: Int) -> Bool { sources[source].hasPrefix("http") }

  /// Returns a resource's key in the cluster's map from source ids to records. A resource whose id is local to its
  /// bundle is keyed by its position in that bundle, because other bundles may use the same id.
  func sourceID(of node: ResourceNode) -> SourceID {
    guard node.isPlaceholder, let bundle = node.bundle else {
      return SourceID(source: sources[node.source], type: node.type, id: node.id)
    }
    return positionalID(of: node, in: bundle)
  }

  func positionalID(of node: ResourceNode, in bundle: Int) -> SourceID {
    SourceID(
      source: sender?.source ?? "bundle \(bundles[bundle].digest.short)", type: node.type,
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
    names.append(SourceResourceName(type: interned(type), id: id, source: source))
    namePlaces[key] = names.count - 1
    return names.count - 1
  }

  /// Returns the search condition `identifier=SYSTEM|VALUE` for an identifier. Patient numbers are normalised first.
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

  /// Returns the index of the alias for `text`, adding it if it is new. Its scope is `bundle`, or all bundles if that
  /// is nil.
  mutating func alias(_ text: some StringProtocol, in bundle: Int?) -> Int {
    let key = Self.aliasKey(text, bundle)
    if let place = aliasPlaces[key] { return place }
    aliases.append(-1)
    let place = aliases.count - 1
    aliasPlaces[key] = place
    if let parent = bundle.flatMap({ bundles[$0].parent }) {
      let outer = alias(text, in: parent)
      outerAliases[place] = outer
    }
    return place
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
  mutating func add(_ node: ResourceNode, _ person: PersonIdentity?, _ references: [Reference]) -> Int {
    var node = node
    let place = nodes.count
    if let name = node.name {
      if let first = names[name].node {
        let before = DuplicateKey(name: name, input: nodes[first].input, whole: nodes[first].whole)
        versions[before] = versions[before] ?? first
        let version = DuplicateKey(name: name, input: node.input, whole: node.whole)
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
    disputes[AmbiguousNameKey(name: name, input: nodes[first].input)] =
      disputes[AmbiguousNameKey(name: name, input: nodes[first].input)] ?? first
    let key = AmbiguousNameKey(name: name, input: input)
    disputes[key] = disputes[key] == nil ? other : -2
  }

  /// Marks a name as ambiguous if the resources that share it belong to different patients.
  mutating func markAmbiguousNames() {
    for (place, node) in nodes.enumerated() where node.person == nil {
      guard let name = node.name, let first = node.first, let patient = patient(of: place),
        let other = self.patient(of: first), patient != other
      else { continue }
      dispute(name, first, place, of: node.input)
    }
  }

  /// Records that the search condition `query`, such as `identifier=…`, matches `node`. A condition that matches
  /// different resources is marked as ambiguous, unless they are records of the same person.
  mutating func setCondition(_ type: String, _ query: String, to node: Int) {
    let place = name(type, "?\(query)", of: 0)
    guard let first = names[place].node else {
      names[place].node = node
      return
    }
    if first == node || nodes[first].name != nil && nodes[first].name == nodes[node].name { return }
    // Two patients with the same number and no conflicting details are one person, so the condition is not ambiguous.
    if let one = nodes[first].person, let other = nodes[node].person,
      people[one].agreesInNumber(with: people[other]) == true,
      people[other].contradictions(with: people[one]).isEmpty
    {
      return
    }
    names[place].isDisputed = true
  }

  mutating func setHolder(_ name: Int, _ node: Int, at home: Nation) { names[name].holders[home] = node }
  mutating func setFound(_ name: Int, _ finding: NameLookupResult) { names[name].found = finding }

  // MARK: References

  func target(of reference: Reference, from input: Int) -> ResolvedReference {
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

  private func plainTarget(of reference: Reference, from input: Int) -> ResolvedReference {
    var nearest = reference.alias
    while let inner = nearest, aliases[inner] == -1 { nearest = outerAliases[inner] }
    for alias in [nearest, reference.urn] {
      guard let alias, aliases[alias] != -1 else { continue }
      return aliases[alias] >= 0 ? .node(aliases[alias]) : .several
    }
    guard let place = reference.name else { return .nothing }
    let name = names[place]
    guard let node = name.node else { return .name(place) }
    guard name.isDisputed else { return .node(node) }
    guard let own = disputes[AmbiguousNameKey(name: place, input: input)], own >= 0 else { return .several }
    return .node(own)
  }

  /// The record that has the number in a node's reference to its patient.
  func numberedPatient(of node: Int) -> ResourceID? {
    let own = references[nodes[node].firstReference...].prefix(nodes[node].referenceCount)
    return own.first { $0.role == .patient }?.beside.flatMap {
      record(of: target(of: Reference(role: .described, name: $0), from: nodes[node].input))
    }
  }

  func targets(of node: Int) -> [(role: Reference.Role, target: ResolvedReference)] {
    let first = nodes[node].firstReference
    return references[first..<(first + nodes[node].referenceCount)].map {
      ($0.role, target(of: $0, from: nodes[node].input))
    }
  }

  /// Resolves an absolute reference found in a stored resource. Returns nil if this import knows no such type and id at
  /// the server `base`.
  func knownTarget(_ type: String, _ id: String, at base: String, from input: Int) -> ResolvedReference? {
    guard let source = sourcePlaces[base], let name = knownName(type, id, of: source) else { return nil }
    return target(of: Reference(role: .other, name: name), from: input)
  }

  /// Resolves a resource's reference to its patient. Returns nil if it has none.
  func patient(of node: Int) -> ResolvedReference? { targets(of: node).first { $0.role == .patient }?.target }

  /// The search condition for a resource's patient, if the patient is given by identifier or as a contained resource.
  func condition(describingPatientOf node: Int) -> String? {
    let first = nodes[node].firstReference
    let reference = references[first..<(first + nodes[node].referenceCount)].first { $0.role == .described }
    return reference?.name.map { String(names[$0].id.dropFirst()) }
  }

  /// The id of the record, existing or new, that a target resolves to.
  func record(of target: ResolvedReference) -> ResourceID? {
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
    let bundle: Bundle = one.bundle.map { bundles[$0] } ?? Bundle()
    return ImportPlace(source: inputs[one.input], line: one.line, entry: one.entry.map(bundle.path) ?? "")
  }

  mutating func refuse(_ node: Int, _ code: String, _ reason: String) {
    refuse(node, ImportRefusal(place(of: node), nodes[node].order, code, reason, path: nodes[node].type))
  }

  /// Rejects `node` if `other`, which it refers to, was rejected. The message quotes the original rejection.
  mutating func refuse(_ node: Int, becauseOf other: Int) {
    guard let refusal = refusal(of: other), let issue = refusal.issues.first else { return }
    if issue.code == Self.referredCode { return refuse(node, Self.referredCode, issue.reason) }
    let path = issue.path.isEmpty ? "" : "\(issue.path): "
    refuse(
      node, Self.referredCode,
      "this resource refers to a resource that was refused at \(refusal.place.short): \(path)\(issue.reason)")
  }

  static let referredCode = "referred"

  /// Refuses all resources that refer to a refused one, directly or indirectly.
  ///
  /// - Parameter order: all resources, targets of references first. Then one pass is enough, except for cycles.
  mutating func propagateRefusals(in order: [Int]) {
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

  /// The highest level. Each level costs another pass over the inputs, so longer reference chains share the last one.
  static let levelMax = 8

  /// Sorts the nodes topologically, giving each a higher level than the nodes it refers to, up to `levelMax`. Cycles
  /// are broken at an arbitrary node.
  /// - Returns: all node indexes, with referenced nodes before those that refer to them.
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
      // Suppose patient A links to patient B, and B shares the record that patient C creates (B's `holder`). Then A
      // must be stored after C, because the link will point to C's record.
      if nodes[node].person != nil { other = nodes[other].holder ?? other }
      if other != node { found.append(other) }
    }
    found += [nodes[node].first, nodes[node].holder].compactMap { $0 }
    return found
  }
}
