import QuartetBase
package import QuartetClient
package import QuartetEncounters
import QuartetFHIR
import QuartetJSON
import QuartetModel

/// Imports FHIR resources and stores each one in the record that it belongs to.
///
/// 1. ``ImportScanner`` reads all inputs, because any resource may refer to any other.
/// 2. ``RecordFinder`` decides which record each resource updates or creates, and refuses ambiguous ones.
/// 3. The inputs are read again and stored in concurrent transactions, with referenced resources first.
///
/// If the cluster rejects a resource and has no other version of it, the resources that refer to it are rejected too.
/// Parts of archived calls are the exception, so that an allergy or problem that refers to one is still stored.
///
/// An id is unique only within its source system. The cluster keeps a map from sources' ids to records, so that the
/// next import finds the same records. `SourceIDMappingRow` in Encounters explains the rows of this map.
public struct Importer {
  typealias Writer = ImportWriter
  typealias Group = TaskGroup<Writer.BatchWriteResult>

  private let writer: Writer
  /// The `system` keyspace, which stores the import's checkpoint.
  private let system: any KeyValueStore
  private let options: ImportOptions
  private let onRefusal: (ImportRefusal) -> Void
  private let onProgress: (ImportReport) -> Void

  public private(set) var report = ImportReport()
  private var links = ReferenceRewriter(ImportCatalogue())

  private var trail = ImportCheckpointTracker()
  private var filling: [BatchKey: Writer.Batch] = [:]
  private var batches = 0
  /// The batches that are being stored, by number, each with the prescription that fills much of it.
  private var underWay: [Int: String?] = [:]
  private var salt = Identifier.zero
  private var markKey = Key("")
  private var run = Identifier.zero
  private var lastMark = ContinuousClock.now
  private var failure: ImportError?
  /// The catalogue indexes of imported patients who were not written, because the cluster kept its existing version.
  /// The import does not carry out the merges that these patients' links ask for.
  private var unchanged: Set<Int> = []
  /// The rejected parts of archived calls, by their catalogue indexes.
  private var archivedParts: [Int: ArchivedPart] = [:]

  private struct ArchivedPart {
    let refusal: ImportRefusal
    /// What replaces references to the part. Empty if the archive has the part, because a recall makes them resolve.
    var substitutes: [String: JSONValue] = [:]
  }

  private struct BatchKey: Hashable {
    var nation: Nation
    var replaces: Bool
  }

  /// - Parameters:
  ///   - system: the keyspace for the progress of imports.
  ///   - clock: the time that is recorded for stored resources.
  package init(
    encounters: StoreContext, system: any KeyValueStore, options: ImportOptions, agent: Agent,
    clock: @escaping @Sendable () -> Instant,
    onRefusal: @escaping (ImportRefusal) -> Void = { _ in }, onProgress: @escaping (ImportReport) -> Void = { _ in }
  ) {
    var agent: Agent = agent
    if let sender = options.sender { agent.software = sender.name }
    writer = Writer(encounters: encounters, options: options, agent: agent, clock: clock)
    self.system = system
    self.options = options
    self.onRefusal = onRefusal
    self.onProgress = onProgress
  }

  /// Imports the inputs.
  /// - Throws: if the import has to stop. Stored resources remain, and running the same import again resumes it.
  public mutating func run(_ inputs: [any ImportInput]) async throws(ImportError) {
    precondition(
      [0, 1, inputs.count].contains(options.sources.count), "give either one source for all inputs, or one for each")
    try await authoriseCaller()
    var survey = ImportScanner(options, at: writer.clock(), report: report, onRefusal: onRefusal)
    for (place, input) in inputs.enumerated() {
      try survey.take(input, from: options.source(of: place))
      onProgress(survey.report)
    }
    survey.reportEmptyInputs()
    report = survey.report
    var catalogue = survey.end()
    if options.sender == nil {
      try await requireUnadopted(Set(catalogue.nodes.map(\.source)).map { catalogue.sources[$0] })
    }
    catalogue.markAmbiguousNames()
    let order = catalogue.setLevels()
    var finder = RecordFinder(writer.encounters, options, catalogue, at: writer.clock())
    catalogue = ImportCatalogue()
    try await finder.find(in: order)
    links.catalogue = finder.end()
    // Matching may have assigned several imported resources to the same stored record. Recompute the write order, so
    // that the resource that creates the record (`holder`) is written first.
    if links.catalogue.nodes.contains(where: { $0.holder != nil }) { _ = links.catalogue.setLevels() }
    reportMatchingProblems(homeless: finder.homeless)
    for (node, other) in finder.sharing {
      warn(
        node, "shared-number", "Patient/\(other) has the same patient number: merge the two if they are the same person"
      )
    }
    let read = survey
    var state = self
    links = ReferenceRewriter(ImportCatalogue())
    let failed = await withTaskGroup(of: Writer.BatchWriteResult.self) { group -> ImportError? in
      do throws(ImportError) {
        try await state.store(inputs, read, &group)
        return nil
      } catch {
        await state.drain(&group)
        return error
      }
    }
    self = state
    if let failed { throw failed }
    for note in try await finder.completeItems(writer) { warn(note.node, note.code, note.reason) }
    for (node, place, order) in survey.repeats { reportDuplicate(of: node, place, order) }
    onProgress(report)
  }

  /// Calls `body` for each resource that has an id in its source and is now in the cluster, whichever run stored it.
  /// Both ids are given as `Type/id`. Call this after ``run(_:)``.
  package func forEachStoredID(_ body: (_ source: String, _ sent: String, _ stored: String) throws -> Void) rethrows {
    for (place, node) in links.catalogue.nodes.enumerated() where node.refusal == nil && !node.isPlaceholder {
      guard let record = node.mergedRecord ?? node.record, archivedParts[place]?.substitutes.isEmpty != false else {
        continue
      }
      if let first = node.first, links.catalogue.nodes[first].refusal == nil,
        links.catalogue.nodes[first].record == node.record
      {
        continue
      }
      try body(
        options.caller ?? links.catalogue.sources[node.source], "\(node.type)/\(node.id)", "\(node.type)/\(record)")
    }
  }

  private func authoriseCaller() async throws(ImportError) {
    guard options.caller == nil || options.sender != nil && options.sources.isEmpty else {
      throw .encounters(
        EncounterError(.invalid, "give the caller as SUPPLIER/KIND/NAME or 'anonymous', and no sources"))
    }
    guard options.sender != nil else { return }
    do { try await system.requireAdministrator(to: "import in a caller's name", timeout: options.timeout) } catch {
      throw .encounters(error)
    }
  }

  /// Refuses an adopted source, whose new ids would miss the resources that its caller has sent since.
  private func requireUnadopted(_ sources: [String]) async throws(ImportError) {
    let adopted: [(source: String, caller: String)] = try await ImportError.asking { () async throws(QuartetError) in
      try await system.adopters(of: sources.filter { !$0.isEmpty }, timeout: options.timeout)
    }
    guard let (source, caller) = adopted.first else { return }
    throw .encounters(
      EncounterError(.conflict, "the source '\(source)' belongs to a caller: import with --as \(caller)"))
  }

  // MARK: Reporting

  /// Reports the rejections that were found while matching resources to records, and warns about each resource in
  /// `homeless`, whose nation is unknown.
  private mutating func reportMatchingProblems(homeless: [Int]) {
    let catalogue = links.catalogue
    for node in catalogue.nodes.indices where !catalogue.nodes[node].isTold {
      guard let refusal = catalogue.refusal(of: node) else { continue }
      report.refuse(refusal)
      onRefusal(refusal)
    }
    for node in homeless {
      warn(
        node, "noHome",
        "the resource's nation cannot be determined, so it is stored in england: use --nation to choose one")
    }
  }

  private mutating func warn(_ node: Int, _ code: String, _ reason: String) {
    let one = links.catalogue.nodes[node]
    guard one.refusal == nil else { return }
    report.warn(ImportRefusal(links.catalogue.place(of: node), one.order, code, reason, path: one.type))
  }

  /// Counts an exact duplicate within an input as stored or rejected, according to what happened to its first
  /// occurrence.
  private mutating func reportDuplicate(of node: Int, _ place: ImportPlace, _ order: Int) {
    let catalogue = links.catalogue
    guard var refusal = catalogue.refusal(of: node) ?? archivedParts[node]?.refusal else {
      return report.store(catalogue.nodes[node].type, at: catalogue.nodes[node].record?.home)
    }
    (refusal.place, refusal.order) = (place, order)
    report.refuse(refusal)
    onRefusal(refusal)
  }

  // MARK: Storing

  private mutating func store(
    _ inputs: [any ImportInput], _ survey: ImportScanner, _ group: inout Group
  ) async throws(ImportError) {
    let start = try await begin(survey.digest)
    trail = ImportCheckpointTracker()
    let levels = Set(links.catalogue.nodes.map(\.level)).sorted()
    for level in levels {
      for (place, map) in zip(survey.places, survey.maps) {
        try await store(inputs[place], map, at: level, from: start, &group)
      }
      // Wait until this level is stored, because resources of the next level may refer to any of it.
      try await flush(&group)
      await drain(&group)
      if let failure { throw failure }
    }
    try await storeAmbiguousIDMarkers(&group)
    try await completeMerges()
    try await ImportError.asking { () async throws(QuartetError) in
      _ = try await system.delete(markKey, options: WriteOptions(timeout: options.timeout))
    }
  }

  private mutating func store(
    _ input: any ImportInput, _ map: ImportScanner.InputResourceIndex, at level: Int,
    from start: ImportCheckpointTracker.ResumeCheckpoint, _ group: inout Group
  ) async throws(ImportError) {
    func isWanted(_ entry: Int) -> Bool {
      map.nodes[entry] >= 0 && links.catalogue.nodes[map.nodes[entry]].level == level && !map.repeats.contains(entry)
    }
    guard map.nodes.indices.contains(where: isWanted) else { return }
    var reader = try InputReader(input, as: map.form)
    var number = 0
    while let text = try reader.next(), number + 1 < map.texts.count {
      let entries = map.texts[number]..<map.texts[number + 1]
      number += 1
      guard entries.contains(where: isWanted) else { continue }
      let resources = try Self.entries(of: text, map, input)
      for (entry, resource) in zip(entries, resources) where isWanted(entry) {
        if trail.isAtMark { try await flush(&group) }
        trail.step()
        try await store(resource, map.nodes[entry], map, from: start, &group)
        try await checkpointIfDue()
      }
    }
  }

  /// Parses a line, bundle entry or file into its resources, in the same order as the first pass did.
  private static func entries(
    of text: InputReader.JSONFragment, _ map: ImportScanner.InputResourceIndex, _ input: any ImportInput
  ) throws(ImportError) -> [ImportEntry?] {
    guard let bytes = text.bytes,
      let json = try? JSONValue(parsing: bytes, limits: .input)
    else { throw .unreadable("'\(input.name)' changed while it was being read: import it again") }
    let place = ImportPlace(source: input.name, line: text.line, entry: "")
    func resources(inBundle json: JSONValue) -> [ImportEntry?] {
      json.elements("entry").enumerated().flatMap { resources(inEntry: $1, $0) }
    }
    func resources(inEntry json: JSONValue, _ number: Int) -> [ImportEntry?] {
      if let nested = ImportEntry.nestedBundle(in: json) { return resources(inBundle: nested) }
      return json["resource"].map { resources(in: $0, entry: json, number) } ?? [nil]
    }
    func resources(in resource: JSONValue, entry: JSONValue?, _ number: Int?) -> [ImportEntry?] {
      let (holder, embedded) = ImportEntry.embeddedBundles(in: resource)
      return [ImportEntry(holder, place, 0, entry: entry, number: number)]
        + embedded.flatMap { resources(inBundle: $0.json) }
    }
    if map.form == .bundle { return resources(inEntry: json, text.entry ?? 0) }
    return json["resourceType"]?.string == "Bundle"
      ? resources(inBundle: json) : resources(in: json, entry: Optional.none, nil)
  }

  private mutating func store(
    _ entry: ImportEntry?, _ place: Int, _ map: ImportScanner.InputResourceIndex,
    from start: ImportCheckpointTracker.ResumeCheckpoint, _ group: inout Group
  ) async throws(ImportError) {
    let node = links.catalogue.nodes[place]
    guard node.refusal == nil else { return trail.refuse() }
    guard let entry, entry.type == node.type, let record = node.record, let nation = record.home else {
      throw .unreadable("'\(links.catalogue.inputs[node.input])' changed while it was being read: import it again")
    }
    if trail.now.order <= start.order {
      // This resource comes before the checkpoint, so an earlier run has already sent it. If it is nevertheless not in
      // the cluster, that run's write was rejected.
      if !node.isThere {
        links.catalogue.refuse(place, "refusedBefore", "the resource was refused by an earlier run of this import")
      }
      return
    }
    for case (_, .node(let other)) in links.catalogue.targets(of: place)
    where links.catalogue.nodes[other].refusal != nil {
      links.catalogue.refuse(place, becauseOf: other)
      return refuse(place)
    }
    var item = ImportItem(
      place: links.catalogue.place(of: place), order: node.order, position: trail.now.order, node: place,
      type: node.type,
      record: record, json: nil, bytes: 0, digest: .zero,
      link: links.catalogue.conditions[place] == nil ? link(of: node, record) : nil,
      isConditional: node.isConditional)
    let context = links.catalogue.context(of: entry, map.source, map.number, node.bundle)
    item.isCreateOnly = entry.isCreateOnly
    item.identifierCount = options.sender?.names(ofIdentifiersIn: entry.resource).count ?? 0
    if node.isLinked {
      report.linked += 1
      if !node.isSettled {
        let body = entry.resource.serialized()
        let source: String = options.sender?.source ?? links.catalogue.sources[node.source]
        item.addition = AdditionalPatientDetails(to: record, entry.resource, from: source)
        // This Patient is not stored itself, so no operation warns of its codes and identifiers.
        let doubts: [EncounterWarning] = StoredContent(entry.resource).warnings.filter { $0.code == .doubtfulCode }
        if !doubts.isEmpty {
          report.warn(ImportRefusal(item.place, item.order, doubts.map { ImportRefusal.Issue($0, in: item.type) }))
        }
        (item.bytes, item.digest) = (body.count, Digest(of: body))
      }
    } else if node.isSettled {
      return report.store(node.type, at: nation)
    } else {
      var linked: JSONValue = links.stored(entry.resource, as: record, context)
      if let reason = links.contradiction, !entry.resource.isExported {
        links.catalogue.refuse(place, "anothersRecord", reason)
        return refuse(place)
      }
      if options.sender != nil { linked = linked.withSendersTime(from: linked) }
      if options.replaces, node.type == R4.Encounter.type, node.isPlaceholder, !node.isThere, entry.condition == nil {
        warn(
          place, "notReplaced",
          "the entry has no id of its own, so it is a new call and replaces none: give it an id if you update it")
      }
      let json: JSONValue = detachingArchivedParts(
        links.linkingAttachments(of: entry.resource, in: linked, context), of: item)
      let body = json.serialized()
      guard body.count <= Limits.valueBytesMax else {
        links.catalogue.refuse(
          place, "tooLarge",
          "the resource has \(body.count) bytes, which exceeds the limit of \(Limits.valueBytesMax). "
            + StoreResources.adviceOnSize)
        return refuse(place)
      }
      if !links.notes.isEmpty { report.warn(ImportRefusal(item.place, item.order, links.notes)) }
      (item.json, item.bytes, item.digest) = (json, body.count, Digest(of: body))
    }
    guard item.json != nil || item.link != nil || item.addition != nil else { return }
    let replaces: Bool = (options.replaces && !item.isCreateOnly) || node.isMended
    try await enqueue(item, BatchKey(nation: nation, replaces: replaces), &group)
  }

  /// Returns the resource without references to parts of archived calls that were never stored.
  private mutating func detachingArchivedParts(_ resource: JSONValue, of item: ImportItem) -> JSONValue {
    guard !archivedParts.isEmpty else { return resource }
    var detached: JSONValue = resource
    for case (_, .node(let other)) in links.catalogue.targets(of: item.node) {
      detached = detached.detached(from: archivedParts[other]?.substitutes ?? [:])
    }
    let warning: EncounterWarning = .detached(item.reference)
    if detached != resource { warn(item.node, warning.code.name, warning.message) }
    return detached
  }

  /// Returns the mapping from the source's id to the record, by which later imports find it. Nil if none should be
  /// stored.
  private func link(of node: ImportCatalogue.ResourceNode, _ record: ResourceID) -> SourceLink? {
    if ResourceID(node.id)?.isMadeHere ?? true { return nil }
    // Store no mapping for a patient who was matched to an existing record, and whose id is valid only within one
    // bundle. Later bundles find that record by NHS, CHI or H&C number instead.
    if node.isPlaceholder, node.isLinked { return nil }
    // Keep the existing mapping: the id maps to a merged record, which in turn points to the surviving one.
    if node.mergedRecord != nil { return nil }
    if node.isIDTaken { return nil }
    guard node.source != 0 || node.id != record.text else { return nil }
    return SourceLink(links.catalogue.sourceID(of: node), to: record)
  }

  /// Writes an "ambiguous" marker for each resource id on which this import found a collision.
  ///
  /// Files that are imported without `--source` share one id space, so two suppliers may use the same id for different
  /// patients. The marker stops later imports from resolving a reference by that id alone, which could pick the wrong
  /// patient.
  private mutating func storeAmbiguousIDMarkers(_ group: inout Group) async throws(ImportError) {
    for place in links.catalogue.nodes.indices {
      let node = links.catalogue.nodes[place]
      guard let record = node.disputed, let nation = record.home else { continue }
      var link = SourceLink(SourceID(source: "", type: node.type, id: node.id), to: record)
      link.isDisputed = true
      trail.step()
      let item = ImportItem(
        place: links.catalogue.place(of: place), order: node.order, position: trail.now.order, node: place,
        type: node.type,
        record: record, json: nil, bytes: 0, digest: .zero, link: link, isConditional: false)
      try await enqueue(item, BatchKey(nation: nation, replaces: options.replaces), &group)
    }
    try await flush(&group)
    await drain(&group)
    if let failure { throw failure }
  }

  /// Merges patients as their `replaces` and `replaced-by` links ask. Skips patients exported from Quartet, because an
  /// export already contains both sides of each merge.
  private mutating func completeMerges() async throws(ImportError) {
    for place in links.catalogue.nodes.indices {
      let node = links.catalogue.nodes[place]
      guard node.person != nil, node.refusal == nil, !unchanged.contains(place),
        let record = node.mergedRecord ?? node.record,
        ResourceID(node.id)?.isMadeHere != true
      else { continue }
      for (role, target) in links.catalogue.targets(of: place) where role == .successor || role == .replaced {
        guard let other = links.catalogue.record(of: target) else {
          warn(
            place, "notMerged",
            "this patient was not merged, because the linked patient was not found: "
              + "import both patients together, with --replace")
          continue
        }
        guard other != record else { continue }
        do throws(EncounterError) {
          let issues =
            try await role == .successor ? writer.merge(record, into: other) : writer.merge(other, into: record)
          if !issues.isEmpty { report.warn(ImportRefusal(links.catalogue.place(of: place), node.order, issues)) }
        } catch {
          throw .encounters(error)
        }
      }
    }
  }

  private mutating func refuse(_ node: Int) {
    guard let refusal = links.catalogue.refusal(of: node) else { return }
    trail.refuse()
    report.refuse(refusal)
    onRefusal(refusal)
  }

  // MARK: Checkpoints

  /// Returns the checkpoint of an interrupted run with the same inputs and options, or an empty one to start from
  /// scratch.
  private mutating func begin(_ digest: Digest) async throws(ImportError) -> ImportCheckpointTracker.ResumeCheckpoint {
    let name = Digest(of: Array("import \(options.fingerprint)\n\(digest)".utf8))
    let key = Key("import/\(name)")
    markKey = key
    run = .random()
    salt = Identifier(high: name.word0, low: name.word1)
    var mark = ImportCheckpointTracker.ResumeCheckpoint()
    if !options.isFromStart {
      let row = try await ImportError.asking { () async throws(QuartetError) in
        try await system.get(key, options: ReadOptions(timeout: options.timeout)).value
      }
      if let found = row?.value.flatMap({ ImportCheckpointTracker.ResumeCheckpoint.read($0.bytes) }),
        try await resourcesExist(found.mark.witnesses)
      {
        mark = found.mark
        run = found.run
      }
    }
    report.storedBefore += mark.accepted
    report.refusedBefore += mark.refused
    // The cluster executes each request id only once. Under `--replace`, mix the run's id into the request ids, and
    // save it immediately. A resumed run then reuses the request ids and replaces nothing twice, while a new run of the
    // same files gets new request ids and replaces the resources again.
    if options.replaces {
      salt = Identifier(high: salt.high ^ run.high, low: salt.low ^ run.low)
      try await saveCheckpoint(mark)
    }
    return mark
  }

  /// Checks that the last resources of an earlier run still exist. They do not if the cluster was rolled back since.
  private func resourcesExist(_ witnesses: [Nation: String]) async throws(ImportError) -> Bool {
    for (nation, reference) in witnesses {
      let parts = reference.split(separator: "/")
      guard parts.count == 2, let id = ResourceID(String(parts[1])) else { return false }
      let sought = StoreContext.IDLookupQuery(String(parts[0]), id, names: [])
      do throws(EncounterError) {
        let found = try await writer.encounters.allowingEachRead(options.timeout).sightings(of: [sought])
        guard found[0].homes.contains(nation) else { return false }
      } catch {
        throw .encounters(error)
      }
    }
    return true
  }

  /// Saves a checkpoint, at most once per `markInterval`.
  private mutating func checkpointIfDue() async throws(ImportError) {
    if let failure { throw failure }
    guard lastMark.duration(to: .now) >= .milliseconds(options.markInterval.milliseconds), let mark = trail.settled()
    else { return }
    lastMark = .now
    try await saveCheckpoint(mark)
  }

  private func saveCheckpoint(_ mark: ImportCheckpointTracker.ResumeCheckpoint) async throws(ImportError) {
    try await ImportError.asking { () async throws(QuartetError) in
      _ = try await system.put(markKey, mark.bytes(run: run), options: WriteOptions(timeout: options.timeout))
    }
  }

  // MARK: Batches

  private mutating func enqueue(_ item: ImportItem, _ place: BatchKey, _ group: inout Group) async throws(ImportError) {
    if let batch = filling[place], !batch.hasRoom(for: item) { try await send(place, &group) }
    if let failure { throw failure }
    var batch = filling[place] ?? newBatch(place)
    batch.add(item)
    trail.accept(item, batch: batch.number)
    filling[place] = batch
  }

  private mutating func newBatch(_ place: BatchKey) -> Writer.Batch {
    batches += 1
    return Writer.Batch(number: batches, nation: place.nation, replaces: place.replaces, salt: salt)
  }

  private mutating func send(_ place: BatchKey, _ group: inout Group) async throws(ImportError) {
    guard let batch = filling.removeValue(forKey: place) else { return }
    // The items of one prescription share an index row, so their batches would only make each other retry.
    let prescription = batch.mainPrescription
    while underWay.count >= options.inFlightMax || prescription != nil && underWay.values.contains(prescription),
      let done = await group.next()
    { handleBatchResult(done) }
    if let failure { throw failure }
    underWay.updateValue(prescription, forKey: batch.number)
    let writer = writer
    group.addTask { await writer.store(batch) }
  }

  private mutating func flush(_ group: inout Group) async throws(ImportError) {
    for nation in Nation.allCases {
      for replaces in [false, true] { try await send(BatchKey(nation: nation, replaces: replaces), &group) }
    }
  }

  private mutating func drain(_ group: inout Group) async {
    while let done = await group.next() { handleBatchResult(done) }
  }

  private mutating func handleBatchResult(_ done: Writer.BatchWriteResult) {
    underWay[done.batch.number] = nil
    if let error = done.failure {
      // Leave the failed batch open, so that no checkpoint passes it and the next run retries it.
      if failure == nil { failure = .encounters(error) }
      return
    }
    var refused: [(order: Int, reference: String)] = []
    for (place, item) in done.batch.items.enumerated() {
      let warnings = done.warnings.filter { $0.about.first == item.reference }
      let isSkipped = warnings.contains { $0.code == .olderVersion }
      if !warnings.isEmpty {
        // A repeated request's warnings lack the report's codes, so these are taken from the resource.
        let content: [EncounterWarning] = item.json.map { StoredContent($0).warnings } ?? []
        let issues = warnings.map { warning in
          ImportRefusal.Issue(content.first { $0.message == warning.message } ?? warning, in: item.type)
        }
        report.warn(ImportRefusal(item.place, item.order, issues))
      }
      if item.type == R4.Patient.type, isSkipped || done.kept.contains(place) { unchanged.insert(item.node) }
      if let refusal = done.refusals[place] {
        if let isReserved = done.archived[place] {
          let node: ImportCatalogue.ResourceNode = links.catalogue.nodes[item.node]
          let wasStored: Bool = isReserved || node.isThere || node.isMapped || ResourceID(node.id)?.isMadeHere == true
          var part: ArchivedPart = ArchivedPart(refusal: refusal)
          if !wasStored { part.substitutes[item.reference] = item.json?.referenceWithoutID }
          archivedParts[item.node] = part
        } else if !done.kept.contains(place) {
          // No version of the record exists, so references to it cannot resolve. Reject its dependants too.
          links.catalogue.refuse(item.node, refusal)
        }
        report.refuse(refusal)
        onRefusal(refusal)
        refused.append((item.position, item.reference))
      } else if item.link?.isDisputed != true, !isSkipped, item.json != nil || item.link != nil {
        report.store(item.type, at: item.record.home)
      }
    }
    trail.close(batch: done.batch.number, refused: refused)
    onProgress(report)
  }
}

extension ImportRefusal.Issue {
  fileprivate init(_ warning: EncounterWarning, in type: String) {
    let issue: EncounterWarning.ImportIssue? = warning.importIssue.value
    self.init(code: issue?.code ?? warning.code.name, path: issue?.path ?? type, reason: issue?.reason ?? "\(warning)")
  }
}
