import QuartetBase
import QuartetJSON

/// A resource that a decision has read.
struct Loaded<Resource: R4Resource>: Sendable {
  var id: ResourceID
  var version: UInt64
  var resource: Resource

  var reference: String { "\(Resource.type)/\(id)" }
}

extension DecisionView {
  // MARK: Reading

  /// The resource as it stands, or as it was decided so far; nil when there is none.
  mutating func load<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID
  ) throws(DecisionStop) -> Loaded<Resource>? {
    if let staged = staged.first(where: { $0.type == type.type && $0.id == id }) {
      return try loaded(id, (staged.before?.head.version ?? 0) + 1, staged.body)
    }
    guard let stored = try stored(type.type, id) else { return nil }
    return try loaded(id, stored.head.version, stored.body)
  }

  private func loaded<Resource: R4Resource>(
    _ id: ResourceID, _ version: UInt64, _ body: JSONValue
  ) throws(DecisionStop) -> Loaded<Resource> {
    guard let resource = Resource(json: body) else {
      throw .refused(.damaged("a stored resource's type does not match its key", ["\(Resource.type)/\(id)"]))
    }
    return Loaded(id: id, version: version, resource: resource)
  }

  /// The same for a resource that the operation can do without. If it is damaged, the operation goes on with a warning.
  mutating func loadUnlessDamaged<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID
  ) throws(DecisionStop) -> Loaded<Resource>? {
    do {
      return try load(type, id)
    } catch {
      guard case .refused(let refusal) = error, refusal.code == .damaged else { throw error }
      let warning = EncounterWarning(.damaged, "a corrupt resource was skipped: run 'quartet encounters check'", about: refusal.about)
      if !warnings.contains(warning) { warnings.append(warning) }
      return nil
    }
  }

  /// The resource, which must be there.
  mutating func require<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID
  ) throws(DecisionStop) -> Loaded<Resource> {
    guard let loaded = try load(type, id) else { throw .refused(.notFound(type.type, id)) }
    return loaded
  }

  /// The resource that the operation is about: it must be there, and have the version that the request expects.
  mutating func subject<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID
  ) throws(DecisionStop) -> Loaded<Resource> {
    let loaded = try require(type, id)
    if let expected = request.expectedVersion, expected != loaded.version {
      throw .refused(.wrongVersion(loaded.version, not: expected, of: loaded.reference))
    }
    if request.isFromPaper { try requireNotLongBefore(loaded.resource, at, at: "request.at") }
    return loaded
  }

  mutating func stored(_ type: String, _ id: ResourceID) throws(DecisionStop) -> StoredResource? {
    let (headKey, bodyKey) = (Keys.head(type, id), Keys.body(type, id))
    try need([headKey, bodyKey])
    switch (try row(headKey), try row(bodyKey)) {
    case (nil, nil): return nil
    case (let headBytes?, let bytes?):
      if let read = resources[bodyKey], read.head == headBytes, read.resource.bytes == bytes { return read.resource }
      guard let head = ResourceHead(headBytes), let body = try? JSONValue(parsing: bytes) else {
        throw .refused(.damaged("a stored resource cannot be read", ["\(type)/\(id)"]))
      }
      let resource = StoredResource(head: head, bytes: bytes, body: body)
      resources[bodyKey] = ReadResource(head: headBytes, resource: resource)
      return resource
    default: throw .refused(.damaged("a resource lacks its content or its version row", ["\(type)/\(id)"]))
    }
  }

  /// Where a resource is at home that a resource here refers to, or will. The id of one that was imported does not tell: it means
  /// this nation's own, and only where there is none another's.
  mutating func home(of type: String, _ id: ResourceID) throws(DecisionStop) -> Nation {
    let key = Keys.head(type, id)
    guard !id.isMadeHere else { return id.home ?? home }
    if id.home == home { return home }
    let isHere = try row(key) != nil
    if let told = id.home {
      guard !isHere else { throw .refused(.ambiguous(type, id, [home, told])) }
      return told
    }
    if isHere { return home }
    let others = Nation.allCases.filter { $0 != home }
    try needEvidence(others.map { RowAddress($0, key) }, mustAnswer: false)
    var homes: [Nation] = []
    var silent: [Nation] = []
    for nation in others {
      switch try elsewhere(nation, key, mustAnswer: false) {
      case .row(nil): break
      case .row: homes.append(nation)
      case .silent: silent.append(nation)
      }
    }
    guard homes.count <= 1 else { throw .refused(.ambiguous(type, id, homes)) }
    guard homes.isEmpty, let first = silent.first else { return homes.first ?? home }
    throw .refused(
      EncounterError(.unavailable, "'\(first)' does not answer, and may hold the resource: try again", about: ["\(type)/\(id)"]))
  }

  /// The patient whom a resource of `nation` refers to: that nation's own where it has one of this id.
  mutating func whom(_ patient: ResourceID, namedIn nation: Nation) throws(DecisionStop) -> ResourceID {
    guard nation != home, !patient.isMadeHere, let own = ResourceID(patient.text, at: nation),
      case .row(.some) = try elsewhere(nation, Keys.head(R4.Patient.type, patient), mustAnswer: true)
    else { return patient }
    return own
  }

  /// Refuses what was copied out of another nation's resource if it may refer to something else here: where both this nation and
  /// another have imported something under one id. A nation that does not answer holds up nothing.
  mutating func requireMeaning(of copy: JSONValue) throws(DecisionStop) {
    let others = Nation.allCases.filter { $0 != home }
    for reference in copy.localReferences where !reference.id.isMadeHere {
      let key = Keys.head(reference.type, reference.id)
      guard try row(key) != nil else { continue }
      try needEvidence(others.map { RowAddress($0, key) }, mustAnswer: false)
      for nation in others {
        guard case .row(.some) = try elsewhere(nation, key, mustAnswer: false) else { continue }
        throw .refused(.ambiguous(reference.type, reference.id, [home, nation]))
      }
    }
  }

  /// Sees to it that what will be referred to exists: in the own keyspace, or in that of its home.
  mutating func requireExists(_ type: String, _ id: ResourceID) throws(DecisionStop) {
    if staged.contains(where: { $0.type == type && $0.id == id }) { return }
    switch try elsewhere(try home(of: type, id), Keys.head(type, id), mustAnswer: true) {
    case .row(nil), .silent: throw .refused(.notFound(type, id))
    case .row: return
    }
  }

  // MARK: Writing

  /// A new resource with the id that belongs to `role` in this request.
  mutating func create(_ resource: some R4Resource, role: String) throws(DecisionStop) -> VersionedID {
    let id = ResourceID(home: home, request: request.id, role: role)
    return try create(resource, id: id)
  }

  /// The same with an id that begins with the minute. See ``ResourceID/init(home:inMinuteOf:role:)`` for where it may be used.
  mutating func createInMinute(_ resource: some R4Resource, role: String) throws(DecisionStop) -> VersionedID {
    try create(resource, id: ResourceID(home: home, inMinuteOf: request.id, role: role))
  }

  mutating func create<Resource: R4Resource>(
    _ resource: Resource, id: ResourceID
  ) throws(DecisionStop) -> VersionedID {
    guard try fresh(Keys.head(Resource.type, id)) == nil else {
      if try load(Resource.self, id)?.resource.json.archiveTags.isEmpty == false { throw .refused(.archivedRequest) }
      throw .refused(.damaged("the new resource already exists, but its request has no record", ["\(Resource.type)/\(id)"]))
    }
    var body = resource.json
    body.setMember("id", to: .string(id.text))
    stage(Staged(type: Resource.type, id: id, before: nil, body: body, isHidden: false, isImported: false))
    return VersionedID(type: Resource.type, id: id, version: 1)
  }

  /// Another version of a resource that was read. Whatever the caller changed, type and id stay.
  @discardableResult
  mutating func update<Resource: R4Resource>(
    _ loaded: Loaded<Resource>, _ resource: Resource, isHidden: Bool = false
  ) throws(DecisionStop) -> VersionedID {
    var body = resource.json
    body.setMember("resourceType", to: .string(Resource.type))
    body.setMember("id", to: .string(loaded.id.text))
    if staged.contains(where: { $0.type == Resource.type && $0.id == loaded.id }) {
      stage(
        Staged(type: Resource.type, id: loaded.id, before: nil, body: body, isHidden: isHidden, isImported: false))
      return VersionedID(type: Resource.type, id: loaded.id, version: loaded.version)
    }
    guard let before = try stored(Resource.type, loaded.id) else { throw .refused(.notFound(Resource.type, loaded.id)) }
    stage(
      Staged(
        type: Resource.type, id: loaded.id, before: before, body: body, isHidden: isHidden,
        isImported: before.head.isImported))
    return VersionedID(type: Resource.type, id: loaded.id, version: loaded.version + 1)
  }

  /// The name with the version that this transaction writes, if it writes one.
  func current(_ name: VersionedID) -> VersionedID {
    guard let written = staged.first(where: { $0.type == name.type && $0.id == name.id }) else { return name }
    return VersionedID(type: name.type, id: name.id, version: (written.before?.head.version ?? 0) + 1)
  }

  // MARK: The end of a decision

  /// Turns what was staged into rows: bodies, heads, history and every index row that changes with them.
  mutating func writeStaged() throws(DecisionStop) -> [VersionedID] {
    var versions: [VersionedID] = []
    var removed: [(entry: IndexEntry, owner: String)] = []
    var added: [(entry: IndexEntry, owner: String)] = []
    let index = IndexEntries(home: home, secrets: secrets)
    for var staged in staged.sorted(by: { ($0.type, $0.id) < ($1.type, $1.id) }) {
      let finished = try finish(staged, index)
      staged.body = finished.content.json
      warn(of: finished.content, in: staged)
      versions.append(try writeVersion(staged, finished.bytes))
      var before = staged.before.map { index.of(staged.type, staged.id, $0.body) } ?? []
      var after = finished.entries
      if IndexEntries.isFoundByEncounter(staged.body, isImported: staged.isImported) {
        before.removeAll(where: \.key.isPatientFiling)
        after.removeAll(where: \.key.isPatientFiling)
      }
      let owner = "\(staged.type)/\(staged.id)"
      for entry in before where !after.contains(where: { $0.key == entry.key }) { removed.append((entry, owner)) }
      // A version that an earlier release stored may lack rows of these kinds.
      for entry in after
      where !before.contains(entry) || entry.isUntold || entry.key.isOfPlainSpelling || entry.key.isFiling || entry.key.isOfQueue {
        added.append((entry, owner))
      }
      if staged.type == R4.Patient.type {
        try restate(after.filter { before.contains($0) && !$0.key.isOfPlainSpelling }, owner)
      }
    }
    try writeEntries(removed: removed, added: added)
    return versions
  }

  private mutating func finish(_ staged: Staged, _ index: IndexEntries) throws(DecisionStop) -> FinishedResource {
    var written = staged
    if var task = R4.Task(json: staged.body), !task.writeOut() { written.body = task.json }
    try requireShortReason(in: written)
    let name = ResourceName(type: staged.type, id: staged.id)
    if let known = finished[name], known.given == written.body { return known }
    let content = StoredContent(written.body)
    let made = FinishedResource(
      given: written.body, content: content, bytes: content.json.serialized(),
      entries: index.of(staged.type, staged.id, content.json))
    finished[name] = made
    return made
  }

  /// Writes a patient's rows of numbers again, though the record's change does not touch them: a record stored by an
  /// earlier release may lack some, because that release understood less of a number's system and status.
  private mutating func restate(_ entries: [IndexEntry], _ owner: String) throws(DecisionStop) {
    let registered = entries.filter { if case .claim(home, _, _) = $0.place { true } else { false } }
    try need(registered.flatMap { [$0.key, Keys.fence($0.key, owner)] })
    for entry in entries {
      if case .own(let value) = entry.place, value["verified"] != nil { put(entry.key, value.serialized()) }
    }
    for entry in registered {
      guard try row(entry.key) == nil, try row(Keys.fence(entry.key, owner)) == nil else { continue }
      put(entry.key, ClaimRow(owner: owner, home: home, request: request.id, at: at).bytes)
    }
  }

  private mutating func writeVersion(_ staged: Staged, _ bytes: [UInt8]) throws(DecisionStop) -> VersionedID {
    guard bytes.count <= Limits.valueBytesMax else {
      throw .refused(
        EncounterError(
          .tooMuch,
          "the resource has \(bytes.count) bytes, which exceeds the limit of \(Limits.valueBytesMax). "
            + StoreResources.adviceOnSize,
          about: ["\(staged.type)/\(staged.id)"]))
    }
    let version = (staged.before?.head.version ?? 0) + 1
    guard ResourceHead.versions.contains(version) else {
      throw .refused(.damaged("a resource has reached the maximum version number", ["\(staged.type)/\(staged.id)"]))
    }
    if let before = staged.before {
      try R4.Encounter(json: before.body)?.requireNotArchived()
      put(Keys.oldBody(staged.type, staged.id, before.head.version), before.bytes)
      put(Keys.oldHead(staged.type, staged.id, before.head.version), before.head.bytes)
    }
    var head = ResourceHead(
      version: version,
      chain: ResourceHead.chain(after: staged.before?.head.chain ?? .zero, version: version, body: bytes),
      isHidden: staged.isHidden, isImported: staged.isImported, request: request.id, at: at)
    if at != now { head.storedAt = now }
    put(Keys.body(staged.type, staged.id), bytes)
    put(Keys.head(staged.type, staged.id), head.bytes)
    return VersionedID(type: staged.type, id: staged.id, version: version)
  }

  /// Takes out what goes before it puts in what comes, so that within one decision a unit can change its task.
  mutating func writeEntries(
    removed: [(entry: IndexEntry, owner: String)], added: [(entry: IndexEntry, owner: String)]
  ) throws(DecisionStop) {
    try need((removed + added).flatMap { $0.entry.read(by: $0.owner, home: home) })
    try needRead(added.compactMap { $0.entry.fenceOfClaimElsewhere(home: home) })
    // Many entries can be of one row, such as the items of a prescription, so such a row is parsed and written once.
    var lists: [Key: SharedRow] = [:]
    for (entry, _) in removed + added where lists[entry.key] == nil {
      if case .shared(_, .whole) = entry.place { lists[entry.key] = try sharedRow(from: row(entry.key)) }
    }
    for (entry, owner) in removed {
      switch entry.place {
      case .own: put(entry.key, nil)
      case .shared(let shared, .whole): lists[entry.key]?.remove(shared.id)
      case .shared(let shared, let kind):
        var row = try sharedRow(entry.key, for: shared, kind)
        row.remove(shared.id)
        put(entry.key, row.bytes)
      case .exclusive:
        if try row(entry.key) == Array(owner.utf8) { put(entry.key, nil) }
      case .claim: break
      }
    }
    for (entry, owner) in added {
      switch entry.place {
      case .own(let value): put(entry.key, value.serialized())
      case .shared(let shared, .whole): lists[entry.key]?.set(shared, .whole)
      case .shared(let shared, let kind):
        var row = try sharedRow(entry.key, for: shared, kind)
        row.set(shared, kind)
        put(entry.key, row.bytes)
      case .exclusive(let rule): try take(entry.key, owner, rule)
      case .claim(let nation, let rule, let owner): try claim(entry.key, nation, rule, owner)
      }
    }
    for (key, list) in lists { put(key, list.bytes) }
  }

  func sharedRow(from bytes: [UInt8]?) throws(DecisionStop) -> SharedRow {
    guard let bytes else { return SharedRow() }
    guard let row = SharedRow(bytes) else { throw .refused(.damaged("a row of an index cannot be read")) }
    return row
  }

  /// A damaged row of calls begins anew, as one that has forgotten the calls before this one. A rebuild finds them again.
  private mutating func sharedRow(
    _ key: Key, for entry: SharedRow.Entry, _ kind: SharedRow.Kind
  ) throws(DecisionStop) -> SharedRow {
    guard kind == .calls, let bytes = try row(key) else { return try sharedRow(from: try row(key)) }
    if let sound = SharedRow(calls: bytes) { return sound }
    var fresh = SharedRow()
    fresh.horizon = entry.at.adding(milliseconds: -1)
    return fresh
  }

  private mutating func take(_ key: Key, _ owner: String, _ rule: Int) throws(DecisionStop) {
    if let holder = try row(key) {
      let holder = String(decoding: holder, as: UTF8.self)
      guard holder == owner else {
        let message =
          switch rule {
          case 1: "the unit is on another task"
          case 2: "the slot is booked by another appointment"
          default: "the encounter already has an open task for the same need"
          }
        throw .refused(.broken(rule: rule, message, [holder]))
      }
    }
    // Also where it stands already: a rebuild that saw the row without a reason for it takes it out, unless it was written
    // since.
    put(key, Array(owner.utf8))
  }

  private mutating func claim(_ key: Key, _ nation: Nation, _ rule: Int, _ owner: String) throws(DecisionStop) {
    // Where the claim is made before the transaction, the fence is looked at before the claim.
    let fence = nation == home ? try fresh(Keys.fence(key, owner)) : try readRow(Keys.fence(key, owner))
    guard fence == nil else {
      throw .refused(
        EncounterError(
          .conflict, "the number was removed from this record and released, so it cannot be added back: register a new record", about: [owner]))
    }
    guard nation == home else { return claim(Claim(nation: nation, key: key, owner: owner, rule: rule)) }
    if let bytes = try row(key) {
      guard let claim = ClaimRow(bytes) else { throw .refused(.damaged("the registration of a number cannot be read")) }
      guard claim.isOf(owner, at: home) else { throw .refused(.taken(rule, by: claim, at: RowAddress(home, key))) }
    } else {
      put(key, ClaimRow(owner: owner, home: home, request: request.id, at: at).bytes)
    }
  }
}

extension IndexEntry {
  /// The rows that have to be read before the entry is put in or taken out.
  func read(by owner: String, home: Nation) -> [Key] {
    switch place {
    case .own: []
    case .shared, .exclusive: [key]
    case .claim: [fenceOfClaimElsewhere(home: home) ?? key]
    }
  }

  func fenceOfClaimElsewhere(home: Nation) -> Key? {
    if case .claim(let nation, _, let owner) = place, nation != home { Keys.fence(key, owner) } else { nil }
  }
}

extension EncounterError {
  static func taken(_ rule: Int, by claim: ClaimRow, at address: RowAddress) -> EncounterError {
    var error = taken(rule, by: claim.owner, in: claim.home)
    error.takenClaim = address
    return error
  }

  static func taken(_ rule: Int, by owner: String, in home: Nation) -> EncounterError {
    let message =
      rule == 3
      ? "another prescription has this number, in '\(home)': use that one"
      : "another record has this number, in '\(home)': use that one, or merge the two. If its number was corrected, release the old number first"
    return EncounterError(.duplicate, message, about: [owner], rule: rule)
  }
}
