import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetFHIR
import QuartetImport
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetWire

/// Runs `quartet fhir export`.
struct FHIRExport {
  /// The result of exporting one keyspace.
  private struct KeyspaceExport {
    var keyspace: String
    var revision: Revision
    var count: Int
    /// False if a corrupt row was skipped.
    var isWhole: Bool
    /// With `--max-age`, the reply that gives the serving node and the age of its data. Otherwise nil.
    var stale: StaleReply<ReadResult.Value>?
    /// Exported resources that may name the wrong patient, because their encounter could not be read.
    var unchecked: [String] = []
  }

  /// Records which data the export may be missing, and what to write to the access log.
  private struct ExportCoverage {
    var omissions: [EncounterWarning] = []
    var doubtful: [String] = []
    var silent: [Nation] = []
    /// The patient or encounter to record in the access log. Empty if the export covers all patients.
    var subjects: [Access.Subject] = []
    var isRecorded = true
  }

  private let invocation: Invocation
  private let nation: Nation?
  private let revision: Revision
  private let types: [String]?
  private let maxAge: Interval?
  private let timeout: Interval

  init(_ invocation: Invocation) throws(CommandFailure) {
    self.invocation = invocation
    nation = try FHIRCommands.nation(invocation)
    revision = try invocation.integer("--revision", in: 1...UInt64.max).map { Revision($0) } ?? .zero
    types = try Self.types(invocation)
    maxAge = try invocation.interval("--max-age")
    timeout = try invocation.timeout()
    if revision != .zero, nation == nil { throw .usage("--revision needs --nation") }
    if maxAge == nil, invocation.text("--node") != nil { throw .usage("--node needs --max-age") }
  }

  func run() async throws -> ExitCode {
    let file = try OutputFile(invocation.text("--out"))
    let (parts, gaps): ([KeyspaceExport], ExportCoverage)
    do {
      (parts, gaps) = try await invocation.withClient { client, cluster in
        let keys = try IndexKeyFile(invocation, cluster: cluster, usesTLS: client.usesTLS).keys
        return try await export(from: client, keys, to: file)
      }
    } catch {
      var failure = CommandFailure(error)
      if maxAge == nil, failure.exit == .unavailable {
        failure.message += "; without a majority, --max-age exports one node's copy, which may be stale"
      }
      throw failure
    }
    try file.finish()
    report(parts, gaps)
    return gaps.silent.isEmpty && gaps.omissions.isEmpty && parts.allSatisfy(\.isWhole) ? .ok : .partly
  }

  private func export(from client: QuartetClient, _ keys: IndexKeys, to file: OutputFile) async throws -> (
    [KeyspaceExport], ExportCoverage
  ) {
    let nations = nation.map { [$0] } ?? Nation.allCases
    var parts: [KeyspaceExport] = []
    guard let maxAge else {
      let store = StoreContext(client, secrets: keys)
      var (selection, gaps) = try await selection(in: store)
      gaps.isRecorded = try await record(gaps.subjects, of: nations, client, keys)
      for nation in nations {
        parts.append(
          try await write(
            nation, from: store, asOf: revision, selection, to: file, after: parts))
      }
      try await requireSubjects(of: parts, gaps, in: store)
      return (parts, gaps)
    }
    let node = invocation.text("--node")
    let cluster = StoreContext(client, secrets: keys)
    let store = cluster.readingStale(Nation.allCases, maxAge: maxAge, from: node)
    // Check the age of every keyspace first, so that one that is too stale fails before any output is written.
    var states: [StaleReply<ReadResult.Value>] = []
    for nation in nations { states.append(try await state(of: store.store(of: nation), maxAge: maxAge)) }

    var (selection, gaps) = try await selection(in: store)
    gaps.isRecorded = try await record(gaps.subjects, of: nations, client, keys)
    for (nation, state) in zip(nations, states) {
      // Keep reading from the node that passed the `--max-age` check, but do not apply that limit again. The node's
      // data can grow older during a long export, which would then fail halfway.
      let pinned = cluster.readingStale([nation], maxAge: Bounds.intervalMax, from: state.node)
        .readingStale(Nation.allCases.filter { $0 != nation }, maxAge: maxAge, from: node)
      let asOf = revision == .zero ? state.revision : revision
      var part = try await write(
        nation, from: pinned, asOf: asOf, selection, to: file, after: parts)
      part.stale = state
      parts.append(part)
    }
    try await requireSubjects(of: parts, gaps, in: store)
    return (parts, gaps)
  }

  /// Throws if the export is empty because its patient or encounter does not exist, as after a mistyped id.
  private func requireSubjects(
    of parts: [KeyspaceExport], _ gaps: ExportCoverage, in store: StoreContext
  )
    async throws
  {
    guard parts.map(\.count).reduce(0, +) == 0, gaps.silent.isEmpty, gaps.omissions.isEmpty else { return }
    for subject in gaps.subjects {
      switch subject {
      case .patient(let id, _): _ = try await store.within(timeout).read(R4.Patient.self, id, includingHidden: true)
      case .encounter(let id, _):
        _ = try await store.within(timeout).read(R4.Encounter.self, id, includingHidden: true)
      case .everybody: break
      }
    }
  }

  /// Records the export in the access log. Returns false if that fails, or if reads are not logged (`recordsReads`).
  /// Call it before writing any data, so that an interrupted export is logged too.
  private func record(_ subjects: [Access.Subject], of nations: [Nation], _ client: QuartetClient, _ keys: IndexKeys)
    async throws -> Bool
  {
    guard invocation.recordsReads else { return false }
    let accesses = AccessLog(EncounterStore(client, secrets: keys))
    for subject in subjects.isEmpty ? nations.map({ .everybody($0) }) : subjects {
      accesses.note(try invocation.access(to: subject))
    }
    return (try? await accesses.flush(timeout: .seconds(1))) != nil
  }

  /// Finds a node whose data is no older than `maxAge`. The reply gives that node, its revision and the data's age.
  private func state(
    of keyspace: EncryptedKeyspace, maxAge: Interval
  ) async throws(CommandFailure) -> StaleReply<ReadResult.Value> {
    let query = RangeQuery(range: KeyRange(only: Key([0])), countOnly: true)
    let bound = StaleBound(maxAge: maxAge, notBefore: revision)
    do throws(QuartetError) {
      return try await keyspace.readStale(.range(query), within: bound, options: ReadOptions(timeout: timeout))
    } catch {
      var failure = CommandFailure(error)
      failure.message = "keyspace \(keyspace.name): \(failure.message)"
      throw failure
    }
  }

  private func write(
    _ nation: Nation, from store: StoreContext, asOf revision: Revision,
    _ selection: Exporter<EncryptedKeyspace>.Selection, to file: OutputFile, after parts: [KeyspaceExport]
  ) async throws -> KeyspaceExport {
    let before = parts.reduce(0) { $0 + $1.count }
    var exporter = Exporter<EncryptedKeyspace>(
      selection: selection, timeout: timeout, write: { try file.write($0) },
      onProgress: { invocation.console.progress("\(before + $0) resources", isMilestone: false) })
    let warn = invocation.damageWarning()
    let store = store.reportingDamage(to: warn)
    exporter.otherKeyspace = { store.store(of: $0) }
    if self.revision != .zero { exporter.erasureKeys = store.secrets }
    var unchecked: [String] = []
    exporter.onUnchecked = { unchecked.append($0) }
    var isWhole = true
    exporter.onDamage = { key in
      isWhole = false
      warn(DamagedRow(key, of: nation))
    }
    let exported = try await exporter.export(store.store(of: nation), asOf: revision)
    return KeyspaceExport(
      keyspace: exported.keyspace, revision: exported.revision, count: exported.count, isWhole: isWhole,
      unchecked: unchecked)
  }

  private func selection(
    in store: StoreContext
  ) async throws -> (Exporter<EncryptedKeyspace>.Selection, ExportCoverage) {
    var selection = Exporter<EncryptedKeyspace>.Selection()
    selection.types = types
    let encounter = try await id(R4.Encounter.type, "--encounter", in: store)
    selection.encounter = encounter.map { "\(R4.Encounter.type)/\($0)" }
    let subjects: [Access.Subject] = encounter.map { [.encounter($0, near: .england)] } ?? []
    guard let patient = try await id(R4.Patient.type, "--patient", in: store) else {
      var gaps = ExportCoverage(subjects: subjects)
      if let encounter {
        gaps.omissions = try await store.within(timeout).archiveWarnings(about: [encounter])
        gaps.omissions += await store.within(timeout).erasureWarnings(aboutCall: encounter)
      } else if types == nil || !ArchivableResources.types.union([R4.Encounter.type]).isDisjoint(with: types ?? []) {
        gaps.omissions = try await store.within(timeout).archiveWarnings(in: nation.map { [$0] } ?? Nation.allCases)
      }
      return (selection, gaps)
    }
    // Scan all resources instead of using the index, because an older release may have stored some without index rows.
    let found = try await store.within(timeout).despiteSilence {
      var record: PatientRecord = try await $0.allowingEachRead(timeout).record(of: patient, scanning: Nation.allCases)
      record.resources += try await $0.allowingEachRead(timeout).attachments(of: record.resources)
      return record
    }
    selection.record = Dictionary(grouping: found.value.resources, by: \.nation.description).mapValues {
      Set($0.map { "\($0.type)/\($0.id)" })
    }
    let all = subjects + [.patient(patient, near: .england)]
    let omissions: Set<EncounterWarning.Code> = [.archived, .beingErased]
    let allergies = found.value.warnings.filter { !omissions.contains($0.code) }.compactMap(\.about.first)
    var gaps = ExportCoverage(doubtful: found.value.doubtful + allergies, silent: found.silent, subjects: all)
    gaps.omissions = found.value.warnings.filter { omissions.contains($0.code) }
    return (selection, gaps)
  }

  /// Resolves the value of `option` to a resource id. Returns nil if the option is absent.
  private func id(
    _ type: String, _ option: String, in store: StoreContext
  ) async throws(CommandFailure) -> ResourceID? {
    guard let word = invocation.text(option) else { return nil }
    guard var called = ResourceWord(word, type: type) else { throw .usage("\(option) must be a valid \(type) id") }
    called.nation = called.nation ?? nation
    do throws(EncounterError) {
      return try await called.find(type, in: store, timeout: timeout)
    } catch {
      // If no resource has this id, filter by the id anyway, because other resources can refer to a record that was
      // never stored. This does not apply to another system's id (`SOURCE/ID`), which must be found to be translated.
      guard error.code == .notFound, called.source == nil, let id = ResourceID("\(called.id)") else {
        throw CommandFailure(error)
      }
      return id
    }
  }

  /// Prints the summary to standard error. With both `--json` and `--out`, it goes to standard output instead.
  private func report(_ parts: [KeyspaceExport], _ gaps: ExportCoverage) {
    let count = parts.reduce(0) { $0 + $1.count }
    let unchecked = parts.flatMap(\.unchecked)
    guard invocation.isJSON else {
      for one in gaps.doubtful {
        invocation.console.warn(
          "\(one) was not exported. It may be this patient's, "
            + "but is not linked to their record or a merged one")
      }
      for warning in gaps.omissions { invocation.console.warn("\(warning)") }
      for one in unchecked {
        invocation.console.warn("\(one) may name the wrong patient, because its call could not be read")
      }
      for nation in gaps.silent { invocation.console.say("The export may be incomplete: \(nation) did not answer") }
      if invocation.recordsReads, !gaps.isRecorded {
        invocation.console.warn("this export may be missing from the access log")
      }
      let places = parts.map(Self.text).joined(separator: ", ")
      return invocation.console.progress("\(count) resources: \(places)", isMilestone: true)
    }
    let json = JSONValue.object(present: [
      "exported": .integer(count), "keyspaces": .array(parts.map(Self.json)),
      "doubtful": gaps.doubtful.isEmpty ? nil : .array(gaps.doubtful.map { .string($0) }),
      "unchecked": unchecked.isEmpty ? nil : .array(unchecked.map { .string($0) }),
      "warnings": gaps.omissions.isEmpty ? nil : .array(gaps.omissions.map(\.json)),
      "silent": gaps.silent.isEmpty ? nil : gaps.silent.json, "recorded": .bool(gaps.isRecorded),
    ])
    if invocation.text("--out") == nil { invocation.console.say(json: json) } else { invocation.console.json(json) }
  }

  private static func text(_ part: KeyspaceExport) -> String {
    let age = part.stale.map {
      " (\($0.node), as of \($0.isAgeLeast ? "at least" : "at most") \(Quantities.text($0.age)) ago)"
    }
    return "\(part.keyspace) \(part.count) at revision \(part.revision)\(age ?? "")"
  }

  private static func json(_ part: KeyspaceExport) -> JSONValue {
    .object(present: [
      "name": .string(part.keyspace), "exported": .integer(part.count), "revision": .integer(part.revision.rawValue),
      "node": part.stale.map { .string($0.node) }, "age_ms": part.stale.map { .integer($0.age.milliseconds) },
      "age_is_least": part.stale.map { .bool($0.isAgeLeast) },
    ])
  }

  private static func types(_ invocation: Invocation) throws(CommandFailure) -> [String]? {
    guard let text = invocation.text("--type") else { return nil }
    let types = text.split(separator: ",").map { word in
      ValueKind.word(String(word), of: ResourceValidator.resourceTypes) ?? String(word)
    }
    for type in types where !ResourceValidator.resourceTypes.contains(type) {
      let nearest = Spelling.nearest(to: type, in: ResourceValidator.resourceTypes)
      throw .usage("'\(type)' is not a FHIR R4 resource type\(nearest.map { ": did you mean '\($0)'?" } ?? "")")
    }
    guard !types.isEmpty else { throw .usage("--type takes FHIR R4 resource types, comma-separated") }
    return Array(Set(types))
  }
}
