import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetFHIR
import QuartetIdentifiers
import QuartetJSON

/// Decides which record each resource of an import updates or creates, and in which nation.
///
/// 1. An id that Quartet generated, or that the same source used before, maps to the same record as before.
/// 2. A patient with the same number as a record, or as another patient of the import, is that person, unless
///    `PersonIdentity` finds that their other details do not support the match.
/// 3. An id without a source maps to the record with that id, unless that record seems to be another patient's.
/// 4. Everything else is new.
///
/// An electronic prescription (EPS) item is matched by its item number first, and only then by its id.
///
/// A resource that could end up in another patient's record is refused, with all resources that refer to it.
struct RecordFinder {
  let encounters: StoreContext
  let options: ImportOptions
  let now: Instant
  var catalogue: ImportCatalogue
  /// For a FHIR transaction, the stored record that matches each node, as looked up by the caller. Nil for a bulk
  /// import. If it is set, the ids chosen here for new records are provisional, and ``TransactionPlanner`` replaces
  /// them.
  var namedRecords: [ResourceID?]?
  /// Maps each patient number to the node of the first imported patient who has it.
  var holders: [PatientNumber: Int] = [:]
  /// The NHS, CHI or H&C numbers that two different people appear to share, each as a query `identifier=SYSTEM|VALUE`.
  /// The import has rejected one of the two patients. A reference by such a number is ambiguous, because it could mean
  /// either of them.
  var contested: Set<String> = []
  /// The patients who get a separate record although another record has the same number. They cause a warning.
  var sharing: [(node: Int, other: ResourceID)] = []
  var itemOwners: [Matcher.PatientPrescriptionGroup] = []
  /// For each imported prescription item, the same patient's stored items that have the same item number.
  var storedItems: [Int: [Matcher.MatchableItem]] = [:]
  /// The nodes from EPS messages, such as cancellations, that end a prescription item which was not found.
  var unmatched: [Int] = []
  /// The names in a sender's references that match only the id which an import kept from another system.
  var importedNames: Set<Int> = []
  /// The entries of a FHIR transaction that have no id of the sender's own.
  var unnamedNodes: Set<Int> = []
  /// Resources whose nation is unknown.
  private(set) var homeless: [Int] = []
  /// True in an encrypted cluster. Ids become part of keys, which are not encrypted, so they must not reveal patient
  /// numbers.
  private var hidesNumbers = false

  static var partSize: Int { 100 }
  static var partsMax: Int { 64 }

  init(_ encounters: StoreContext, _ options: ImportOptions, _ catalogue: ImportCatalogue, at now: Instant) {
    self.now = now
    self.encounters = encounters
    self.options = options
    self.catalogue = catalogue
  }

  /// Moves the catalogue out of the finder, so that the caller can mutate it without a copy.
  mutating func end() -> ImportCatalogue {
    defer { catalogue = ImportCatalogue() }
    return catalogue
  }

  /// - Parameter order: all resources, targets of references first.
  mutating func find(in order: [Int]) async throws(ImportError) {
    let (encounters, timeout) = (encounters, options.timeout)
    if namedRecords == nil {
      hidesNumbers = try await queryInChunks([()]) { (_) async throws(EncounterError) in
        [try await encounters.allowingEachRead(timeout).isEncrypted()]
      }.contains(true)
      if let sender = options.sender { try await findNames(of: sender, in: encounters) } else { try await findNames() }
    }
    try await findNumbers()
    let patients = catalogue.nodes.indices.filter { catalogue.nodes[$0].type == R4.Patient.type }
    refuseReplacementCycles(among: patients)
    // Match active patients first, so that they create the record which inactive copies of the same person then share.
    try await find(
      patients.filter { identity($0)?.isActive != false } + patients.filter { identity($0)?.isActive == false })
    if options.sender != nil { try await refuseUnadopted(patients) }
    skipSelfMerges(among: patients)
    try await findItems(in: order)
    try await find(order.filter { catalogue.nodes[$0].type != R4.Patient.type })
    catalogue.propagateRefusals(in: order)
  }

  // MARK: Querying the cluster

  /// Runs a query over `inputs` in chunks of `size`, several at a time and with retries. Returns the results in input
  /// order.
  func queryInChunks<Input: Sendable, Output: Sendable>(
    _ inputs: [Input], size: Int = partSize,
    _ question: @escaping @Sendable ([Input]) async throws(EncounterError) -> [Output]
  ) async throws(ImportError) -> [Output] {
    var parts: [[Input]] = []
    for start in stride(from: 0, to: inputs.count, by: size) {
      parts.append(Array(inputs[start..<min(start + size, inputs.count)]))
    }
    let options = options
    let answers = await withTaskGroup(of: (Int, Result<[Output], EncounterError>).self) { group in
      var answers = [Result<[Output], EncounterError>?](repeating: nil, count: parts.count)
      for (place, part) in parts.enumerated() {
        if place >= 32, let (done, answer) = await group.next() { answers[done] = answer }
        group.addTask {
          do throws(EncounterError) {
            return (
              place,
              .success(
                try await options.retryingWhileUnavailable { () async throws(EncounterError) in try await question(part)
                })
            )
          } catch {
            return (place, .failure(error))
          }
        }
      }
      for await (done, answer) in group { answers[done] = answer }
      return answers
    }
    var outputs: [Output] = []
    outputs.reserveCapacity(inputs.count)
    for answer in answers {
      do throws(EncounterError) {
        outputs += try answer?.get() ?? []
      } catch {
        throw .encounters(error)
      }
    }
    return outputs
  }

  private func sightings(
    of sought: [StoreContext.IDLookupQuery]
  ) async throws(ImportError) -> [StoreContext.IDLookupResult] {
    let (encounters, timeout) = (encounters, options.timeout)
    return try await queryInChunks(sought) { (part) async throws(EncounterError) in
      try await encounters.allowingEachRead(timeout).sightings(of: part)
    }
  }

  /// Reads the resources with these ids, each in its home nation.
  private func stored(
    _ records: [(type: String, id: ResourceID)]
  ) async throws(ImportError) -> [StoreContext.CurrentAndFirstVersion?] {
    let (encounters, timeout) = (encounters, options.timeout)
    var found = [StoreContext.CurrentAndFirstVersion?](repeating: nil, count: records.count)
    for nation in Nation.allCases {
      let places = records.indices.filter { records[$0].id.home == nation }
      guard !places.isEmpty else { continue }
      let answers = try await queryInChunks(places.map { records[$0] }, size: 20) {
        (part) async throws(EncounterError) in
        try await encounters.allowingEachRead(timeout).stored(part, at: nation)
      }
      for (place, answer) in zip(places, answers) { found[place] = answer }
    }
    return found
  }

  // MARK: References to resources outside the import

  private mutating func findNames() async throws(ImportError) {
    let places = catalogue.names.indices.filter { catalogue.names[$0].node == nil }
    for start in stride(from: 0, to: places.count, by: Self.partSize * Self.partsMax) {
      let part = places[start..<min(start + Self.partSize * Self.partsMax, places.count)]
      let asked = part.compactMap { place in sought(catalogue.names[place]).map { (place: place, sought: $0) } }
      for ((place, _), sighting) in zip(asked, try await sightings(of: asked.map(\.sought))) {
        catalogue.setFound(place, finding(of: catalogue.names[place], sighting))
      }
    }
  }

  private mutating func findNumbers() async throws(ImportError) {
    let places = catalogue.names.indices.filter { catalogue.names[$0].node == nil }
    let asked = places.compactMap { place in number(askedFor: catalogue.names[place]).map { (place: place, number: $0) }
    }
    for ((place, _), people) in zip(asked, try await people(with: asked.map(\.number))) {
      for person in people where !person.identity.isActive {
        catalogue.formerHolders[place, default: []].append(person.record)
      }
      let people = people.contains(where: \.identity.isActive) ? people.filter(\.identity.isActive) : people
      guard let person = people.first else { continue }
      catalogue.peopleOnRecord[place] = people
      catalogue.setFound(
        place, people.count == 1 ? .record(person.record) : .unsafe("several patients have that number"))
    }
  }

  private func people(with numbers: [PatientNumber]) async throws(ImportError) -> [[StoredPerson]] {
    let (encounters, timeout) = (encounters, options.timeout)
    return try await queryInChunks(numbers, size: 1) { (part) async throws(EncounterError) in
      [try await encounters.within(timeout).people(with: part[0], releases: true)]
    }
  }

  private func sought(_ name: ImportCatalogue.SourceResourceName) -> StoreContext.IDLookupQuery? {
    if name.id.hasPrefix("?") {
      // This name is a search query, such as `?identifier=…`. A FHIR conditional create derives its resource's id from
      // its query, so derive the same id here and look that up.
      let id = BundleLinks.id(of: .object([]), type: name.type, condition: String(name.id.dropFirst()))
      let renamed = SourceID(source: "", type: name.type, id: id)
      return ResourceID(id).map { StoreContext.IDLookupQuery(name.type, $0, names: [renamed]) }
    }
    let source = SourceID(source: catalogue.sources[name.source], type: name.type, id: name.id)
    return ResourceID(name.id).map { StoreContext.IDLookupQuery(name.type, $0, names: [source]) }
  }

  private func number(askedFor name: ImportCatalogue.SourceResourceName) -> PatientNumber? {
    guard name.type == R4.Patient.type, name.id.hasPrefix("?"),
      let asked = ParsedFHIRReference.identifier(of: String(name.id.dropFirst()))
    else { return nil }
    return PatientNumber.Scheme(system: asked.system).flatMap { try? PatientNumber(asked.value, as: $0) }
  }

  private func finding(of name: ImportCatalogue.SourceResourceName, _ sighting: StoreContext.IDLookupResult)
    -> ImportCatalogue.NameLookupResult
  {
    if let record = sighting.linked.compactMap({ $0 }).first { return .record(record) }
    if sighting.isDisputed {
      return .unsafe("several suppliers use this id: import both resources together, or use --source")
    }
    let id =
      name.id.hasPrefix("?")
      ? BundleLinks.id(of: .object([]), type: name.type, condition: String(name.id.dropFirst())) : name.id
    guard let own = ResourceID(id) else { return .unknown }
    if own.isMadeHere { return .record(own) }
    if name.source != 0, !id.isUnique { return .unknown }
    if name.source == 0, id.isBareNumber {
      return .unsafe(
        "another supplier may use the same numeric id for somebody else: "
          + "import both resources together, or use --source"
      )
    }
    if sighting.homes.count > 1 { return .namesakes(sighting.homes) }
    return sighting.homes.first.map { .record(ResourceID(id, at: $0) ?? own) } ?? .unknown
  }

  // MARK: Resources

  private mutating func find(_ nodes: [Int]) async throws(ImportError) {
    for start in stride(from: 0, to: nodes.count, by: Self.partSize * Self.partsMax) {
      let part = nodes[start..<min(start + Self.partSize * Self.partsMax, nodes.count)]
        .filter { catalogue.nodes[$0].refusal == nil }
      let sightings: [StoreContext.IDLookupResult] =
        if let namedRecords {
          part.map { .init(linked: [namedRecords[$0]]) }
        } else if let sender = options.sender {
          try await records(of: part, sentBy: sender).map { .init(linked: [$0]) }
        } else {
          try await sightings(of: part.map { sought(catalogue.nodes[$0]) })
        }
      var places: [(node: Int, known: ResourceID, isMeant: Bool)] = []
      for (node, sighting) in zip(part, sightings) {
        let records = sighting.linked.compactMap { $0 }.prefix(1)
        let own = records.isEmpty ? sighting.homes.compactMap { ResourceID(catalogue.nodes[node].id, at: $0) } : []
        places += records.map { (node, $0, true) } + own.map { (node, $0, false) }
      }
      let bodies = try await stored(places.map { (catalogue.nodes[$0.node].type, $0.known) })
      var known: [Int: [CandidateRecord]] = [:]
      for ((node, record, isMeant), body) in zip(places, bodies) {
        guard let body else { continue }
        known[node, default: []].append(CandidateRecord(record: record, stored: body, isMeant: isMeant))
      }
      let people = try await people(of: part.filter { recordOfSamePerson($0, known[$0] ?? []) == nil })
      for (node, sighting) in zip(part, sightings) where catalogue.nodes[node].refusal == nil {
        let isMapped = sighting.linked.contains { $0 != nil }
        catalogue.nodes[node].isMapped = isMapped
        if catalogue.nodes[node].person != nil {
          try await decidePatient(node, known[node] ?? [], isMapped: isMapped, people[node] ?? [])
        } else {
          decide(node, known[node] ?? [], isMapped: isMapped)
          // An archived resource keeps its id, which cannot be derived again if the sender wrote it over FHIR.
          if options.sender != nil, isMapped, !catalogue.nodes[node].isThere {
            catalogue.nodes[node].record = sighting.linked[0]
          }
        }
      }
    }
  }

  /// A stored resource that an imported resource's id may refer to.
  struct CandidateRecord {
    var record: ResourceID
    var stored: StoreContext.CurrentAndFirstVersion
    /// True if the record was found through the stored mapping of source ids, rather than by merely having the same id.
    var isMeant: Bool
  }

  private func sought(_ node: ImportCatalogue.ResourceNode) -> StoreContext.IDLookupQuery {
    guard let id = ResourceID(node.id) else { preconditionFailure("a validated resource has an invalid id") }
    return StoreContext.IDLookupQuery(
      node.type, id, names: id.isMadeHere ? [] : [catalogue.sourceID(of: node)])
  }

  private func people(of nodes: [Int]) async throws(ImportError) -> [Int: [StoredPerson]] {
    let asked = nodes.flatMap { node in
      (catalogue.nodes[node].person.map { catalogue.people[$0].numbers } ?? []).map { (node, $0) }
    }
    var people: [Int: [StoredPerson]] = [:]
    for ((node, _), answer) in zip(asked, try await self.people(with: asked.map(\.1))) where !answer.isEmpty {
      people[node, default: []] += answer
    }
    return people
  }

  // MARK: Resources other than patients

  private mutating func decide(_ node: Int, _ known: [CandidateRecord], isMapped: Bool) {
    for case (_, .node(let other)) in catalogue.targets(of: node) where catalogue.nodes[other].refusal != nil {
      return catalogue.refuse(node, becauseOf: other)
    }
    let content = catalogue.nodes[node].content
    func hasIdenticalContent(_ one: CandidateRecord) -> Bool {
      [one.stored.body, one.stored.first].contains { ReferenceScanner.mark(of: $0, isLinked: false) == content }
    }
    // Find the stored version of this resource among the candidates with its id. An id that is local to a bundle or a
    // source system can equal a stored id by chance. Unless an earlier import recorded the match (`isMapped`), such a
    // candidate must therefore have identical content too.
    let same = known.first {
      concernsSamePatient(node, $0.stored.body) && (isMapped || !mayBeRenamed(node) || hasIdenticalContent($0))
        || catalogue.patient(of: node) == nil && $0.stored.body.patientReferred?.contains("/") != true
          && hasIdenticalContent($0)
    }
    // Skip the reference checks if an identical resource is stored, because it passed them when it was first imported.
    if !(same.map(hasIdenticalContent) ?? false) { validateReferences(of: node) }
    if known.isEmpty { refuseImportedNames(in: node) }
    guard catalogue.nodes[node].refusal == nil else { return }
    if assignByItemNumber(node, own: (same ?? (isMapped || !mayBeRenamed(node) ? known.first : nil))?.record) { return }
    // If an earlier import from the same source recorded which stored resource this id means (`isMapped`), use that
    // resource even if it is about another patient. A source is allowed to correct the patient of its own resource.
    if let known = same ?? (isMapped ? known.first : nil) {
      catalogue.nodes[node].record = known.record
      catalogue.nodes[node].isThere = true
      // A sender may have updated its resource since the file was made, so only `--replace` may change it.
      guard hasIdenticalContent(known), options.sender == nil || options.replaces else { return }
      catalogue.nodes[node].isMended =
        hasAbsolutePatientReference(known.stored.body) || canNowResolvePatient(node, known.stored.body)
        || known.record.isMadeHere && hasUnlinkedAttachment(known.stored.body)
      catalogue.nodes[node].isSettled = namesMergedRecord(node, known.stored.body)
    } else if known.isEmpty || mayBeRenamed(node) {
      assignNewRecord(node, isFree: known.isEmpty)
    } else {
      catalogue.nodes[node].disputed = known[0].record
      refuse(
        node, "anothersRecord",
        "the resource stored under this id is about another patient, and was not changed"
          + "; if the file is from another supplier, use --source"
      )
    }
  }

  /// True if a stored resource refers to its patient by an absolute URL. Earlier releases stored such references
  /// unresolved.
  private func hasAbsolutePatientReference(_ stored: JSONValue) -> Bool {
    guard let text = stored.patientReferred, case .absolute = ParsedFHIRReference(text) else { return false }
    return true
  }

  /// True if a stored resource has an attachment URL with the source's id, which this import may be able to resolve.
  private func hasUnlinkedAttachment(_ stored: JSONValue) -> Bool {
    stored.linkTargets.contains { $0.type == "Binary" && !$0.id.isMadeHere }
      || ReferenceScanner.uris(in: stored).contains { $0.hasPrefix(SourceID.base) }
  }

  /// True if a stored resource gives its patient only by identifier, and this import can resolve that to a record.
  private func canNowResolvePatient(_ node: Int, _ stored: JSONValue) -> Bool {
    PatientReference(in: stored).map { $0.json["reference"] == nil } == true
      && catalogue.targets(of: node).contains { $0.role == .described && catalogue.record(of: $0.target) != nil }
  }

  /// True if the imported resource `node` refers to a patient whose record has been merged into another, and `stored`
  /// still refers to that patient's record from before the merge.
  private func namesMergedRecord(_ node: Int, _ stored: JSONValue) -> Bool {
    guard let record = PatientReference(in: stored)?.record else { return false }
    return catalogue.targets(of: node).contains {
      if case .node(let other) = $0.target { catalogue.nodes[other].mergedRecord == record } else { false }
    }
  }

  /// Whether a stored resource has the same patient as a resource of the import.
  private func concernsSamePatient(_ node: Int, _ stored: JSONValue) -> Bool {
    if namesMergedRecord(node, stored) { return true }
    guard let patient = catalogue.patient(of: node) else {
      guard stored.patientReferred != nil else { return true }
      // The imported resource has no direct reference to its patient, but the stored one does. An earlier import may
      // have added that reference by resolving the patient's identifier, so compare the two identifiers instead.
      let condition = ImportCatalogue.condition(PatientReference(in: stored)?.json["identifier"])
      return condition != nil && catalogue.condition(describingPatientOf: node) == condition
    }
    guard let text = stored.patientReferred else { return false }
    if let record = record(of: patient, for: node) { if text == "\(R4.Patient.type)/\(record)" { return true } }
    switch (ParsedFHIRReference(text), patient) {
    case (.absolute(let base, let type, let id), _):
      return catalogue.knownTarget(type, id, at: base, from: catalogue.nodes[node].input) == patient
    case (.relative(let type, let id), .name(let name)):
      // The patient is neither in this import nor in the cluster, so compare the type and id in the two references.
      let named = catalogue.names[name]
      return named.source == 0 && named.type == type && named.id == id
    default: return false
    }
  }

  /// Resolves a reference from `node` to a record, existing or new. If several nations have the id, tries to choose
  /// one.
  func record(of target: ImportCatalogue.ResolvedReference, for node: Int) -> ResourceID? {
    guard case .name(let name) = target, case .namesakes(let homes) = catalogue.names[name].found else {
      return catalogue.record(of: target)
    }
    // Prefer the nation implied by the patient number in the reference, which is more specific than `--nation`.
    let meant = catalogue.nodes[node].impliedHome ?? options.nation
    return meant.flatMap { homes.contains($0) ? ResourceID(catalogue.names[name].id, at: $0) : nil }
  }

  /// Rejects a resource that refers to a rejected one, or whose references are ambiguous. An unknown target is usually
  /// tolerated, but may cause a rejection if it is the resource's patient or encounter, or is given by a search
  /// condition.
  private mutating func validateReferences(of node: Int) {
    if catalogue.condition(describingPatientOf: node).map(contested.contains) == true {
      return refuse(
        node, "ambiguous",
        "two different people have the patient number that this resource refers to: correct their records first")
    }
    for (role, target) in catalogue.targets(of: node) where role != .described {
      switch target {
      case .node(let other):
        catalogue.refuse(node, becauseOf: other)
      case .several:
        refuse(
          node, "ambiguous",
          "the referenced id belongs to several resources in this import: give --source for each file")
      case .name(let name):
        let named = catalogue.names[name]
        let what = "the referenced \(named.type)"
        let determinesPatient = [R4.Patient.type, R4.Encounter.type].contains(named.type) && role != .other
        switch named.found {
        case .record: break
        case .namesakes where determinesPatient && record(of: target, for: node) == nil:
          refuse(
            node, "ambiguous",
            "\(what) exists in several nations: choose one with --nation, or add the patient's number to the reference")
        case .unsafe(let reason) where determinesPatient:
          refuse(node, "unknownRecord", "\(what) is not in this import: \(reason)")
        case .unknown where determinesPatient && (named.source != 0 || named.id.hasPrefix("?")) && !hasPatient(node):
          refuse(node, "unknownRecord", "\(what) was not found in this import or in the cluster")
        case .unknown
        where named.id.hasPrefix("?") && ParsedFHIRReference.identifier(of: String(named.id.dropFirst())) == nil:
          refuse(
            node, "unknownRecord", "no \(named.type) in this import or in the cluster matches a conditional reference")
        case .namesakes, .unsafe, .unknown: break
        }
      case .nothing where role == .patient:
        refuse(node, "unknownRecord", "the referenced patient is not an entry of this bundle")
      case .nothing: break
      }
      if catalogue.nodes[node].refusal != nil { return }
    }
  }

  /// True if the resource's patient reference resolves to a record.
  private func hasPatient(_ node: Int) -> Bool {
    catalogue.targets(of: node).contains { $0.role == .patient && record(of: $0.target, for: node) != nil }
  }

  // MARK: New records

  /// True if the resource may be stored under a generated id, because its own id is local to a bundle or a source.
  func mayBeRenamed(_ node: Int) -> Bool {
    let one = catalogue.nodes[node]
    return one.isPlaceholder || one.source != 0
  }

  /// True if the record's id is the resource's own id, or was generated from that id and its source. For a sender, its
  /// mapping decides, and a conditional create never replaces its match.
  func isOwn(_ node: Int, _ record: ResourceID) -> Bool {
    let one = catalogue.nodes[node]
    if options.sender != nil { return one.isSendersOwn && !one.isConditional }
    guard record.text != one.id, let home = record.home else { return record.text == one.id }
    let source = catalogue.sourceID(of: one)
    return record == ResourceID(home: home, source) || record == encounters.secrets.recordID(for: source, home: home)
  }

  /// Assigns a new record to a resource.
  /// - Parameter isFree: true if the cluster has nothing under the resource's own id.
  mutating func assignNewRecord(_ node: Int, isFree: Bool) {
    let home = home(of: node) ?? Self.fallbackNation
    if self.home(of: node) == nil { homeless.append(node) }
    let one = catalogue.nodes[node]
    var own: Int?
    let mayKeepID: Bool = options.sender == nil && (one.isPlaceholder || catalogue.keepsIDs(one.source))
    if !mayBeRenamed(node) || isFree && !one.id.isBareNumber && mayKeepID {
      let name = catalogue.name(one.type, one.id, of: 0)
      let isTaken = catalogue.names[name].holders.values.contains {
        one.name == nil || catalogue.nodes[$0].name != one.name
      }
      if !mayBeRenamed(node) || !isTaken { own = name }
    }
    // Resources with the same source, type and id share one record.
    let name = own ?? one.name
    if let name, let first = catalogue.names[name].holders[home] {
      guard isSameInImport(first, node) else {
        let place = catalogue.place(of: first).short
        if !mayBeRenamed(node) { catalogue.nodes[node].disputed = catalogue.nodes[first].record }
        return refuse(
          node, "anothersRecord",
          "the \(one.type) at \(place) has the same id, but is for a different patient: give --source for each file")
      }
      catalogue.nodes[node].record = catalogue.nodes[first].record
      return registerPatientNumbers(node)
    }
    var source = catalogue.sourceID(of: one)
    // An identifier can pass to another resource, so a sender's condition must not determine the id.
    if catalogue.conditions[node] != nil, let bundle = one.bundle {
      source = catalogue.positionalID(of: one, in: bundle)
    }
    guard var id = own == nil ? ResourceID(home: home, source) : ResourceID(one.id, at: home) else {
      preconditionFailure("a validated resource has an invalid id")
    }
    // Use a keyed hash where the id could reveal a patient number. That includes conditional creates, whose id is a
    // plain hash of a condition that may contain the number.
    if hidesNumbers, own == nil || one.isConditional || id.holdsPatientNumber {
      id = encounters.secrets.recordID(for: source, home: home)
    }
    if let name { catalogue.setHolder(name, node, at: home) }
    catalogue.nodes[node].record = id
    registerPatientNumbers(node)
  }

  private func isSameInImport(_ first: Int, _ other: Int) -> Bool {
    if let one = catalogue.nodes[first].person, let another = catalogue.nodes[other].person {
      return catalogue.people[another].obstacle(toReplacing: catalogue.people[one]) == nil
    }
    guard let patient = catalogue.patient(of: first), let another = catalogue.patient(of: other) else { return true }
    if patient == another { return true }
    return record(of: patient, for: first).map { $0 == record(of: another, for: other) } ?? false
  }

  /// The home nation of a new record; nil if it is unknown.
  func home(of node: Int) -> Nation? {
    let one = catalogue.nodes[node]
    // A sender's id names one resource, even if bundles of several nations contain it.
    if options.sender != nil, let home = one.name.flatMap({ catalogue.names[$0].holders.keys.first }) { return home }
    if let stated = one.statedHome { return stated }
    let targets = catalogue.targets(of: node)
    func home(_ role: ImportCatalogue.Reference.Role) -> Nation? {
      for target in targets where target.role == role {
        if let home = record(of: target.target, for: node)?.home { return home }
      }
      return nil
    }
    if options.sender != nil, let home = home(.encounter) { return home }
    if let home = home(.patient) ?? home(.described) ?? one.impliedHome ?? home(.encounter) { return home }
    if let home = one.bundle.flatMap({ catalogue.bundles[$0].home }) ?? home(.other) ?? home(.successor) { return home }
    return options.nation
  }

  /// The nation for resources whose nation is unknown.
  static var fallbackNation: Nation { .england }

  mutating func refuse(_ node: Int, _ code: String, _ reason: String) {
    catalogue.refuse(node, code, reason)
  }
}
