import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

/// Collects the personal data that one FHIR response reveals.
///
/// Every stored resource passes through this before it is sent. It decides which entries to mask, or whether to refuse
/// the whole response, and records the rest in the access log.
struct DisclosedPatientData: Sendable {
  /// Describes a search result that covers many patients, such as a service's dispatch queue.
  struct MultiPatientList: Sendable {
    let name: String
    let type: String
    let nation: Nation
    /// True if the search filters on the resources' fields. A masked entry in the result then still reveals that its
    /// hidden fields have the values that were searched for.
    var isFilteredByContent: Bool = false

    /// True for task and message queues. They are polled all day, so the access log names the queue, not each entry.
    var isQueue: Bool { [R4.Task.type, R4.Communication.type].contains(type) }
  }

  private struct DisclosedResource {
    let version: StoredVersion
    /// The patients or encounters that the resource is about, or nil if they could not be determined.
    var subjects: [Access.Subject]?
    var restriction: RestrictionStatus = .unrestricted
  }

  /// The resources in the answer.
  var shown: [StoredVersion] = []
  /// The patient or encounter that a search names. Even an empty result reveals something about it.
  var asked: Access.Subject?
  /// The patients or encounters whose resources the search has filtered or sorted by their fields. They need a
  /// restriction check, because the presence and order of even masked entries reveal the values of those fields.
  var narrowed: Set<Access.Subject> = []
  var list: MultiPatientList?
  /// True if the response may show an earlier revision. A task that was open then may have ended since.
  var isOfPast: Bool = false

  /// Masks what the caller may not see in the response, and records the rest in the access log.
  /// - Parameter store: must use the server's own permissions, and be as up to date as the data in the response.
  func apply(to answer: JSONValue, of call: RequestContext, in store: StoreContext) async throws -> JSONValue {
    answer.masking(try await withheld(from: call, in: store, isSearch: answer.isSearchResult))
  }

  /// Removes from `shown` the resources that the caller needs for its job, such as a dispatcher's open tasks. When a
  /// queue is polled, such resources are returned without a restriction check or an access log entry of their own.
  mutating func removeWork(of call: RequestContext, in store: StoreContext) async throws {
    let work = try await work(of: call, in: store)
    shown.removeAll { work.contains($0.name.reference) }
  }

  /// Checks and logs like ``apply(to:of:in:)``, but returns the references of the entries to mask.
  func withheld(from call: RequestContext, in store: StoreContext, isSearch: Bool) async throws -> [String:
    RestrictionStatus]
  {
    guard let oversight = call.oversight else { return [:] }
    if let list, shown.isEmpty, asked == nil, narrowed.isEmpty {
      await oversight.record([try call.access(to: .everybody(list.nation), shown: list.name)])
      return [:]
    }
    let work = try await work(of: call, in: store)
    let personal = shown.filter { list?.isQueue != true || !work.contains($0.name.reference) }
    var items = await zip(personal, store.within(call.timeout).subjects(of: personal)).map { version, subjects in
      DisclosedResource(version: version, subjects: asked.map { (subjects ?? []) + [$0] } ?? subjects)
    }
    let guarded = items.indices.filter { !work.contains(items[$0].version.name.reference) }
    let isListKept =
      list.map { !$0.isFilteredByContent || call.pass?.works(on: $0.type, in: $0.nation) != false } ?? false
    // Choose whose restrictions to check for a filtered search. If the search names a patient or encounter (`asked`),
    // check only that one. Checking the subject of every filtered resource could time out on a long patient record.
    let narrowed = isListKept || narrowed.isEmpty ? [] : asked.map { [$0] } ?? Array(narrowed)
    let subjects = guarded.flatMap { items[$0].subjects ?? [] } + narrowed + [asked].compactMap(\.self)
    let clearance = await RestrictedAccessCheck(for: call, about: Set(subjects), in: store, timeout: call.timeout)
    for index in guarded { items[index].restriction = await restriction(of: items[index], clearance, call, store) }
    // An imported Location may not name its patient, and could then belong to any entry. Give it the strictest
    // restriction in the response.
    let strictest = RestrictionStatus(items.map(\.restriction))
    for index in guarded where items[index].version.name.type == R4.Location.type && items[index].subjects == [] {
      items[index].restriction = strictest
    }

    let ofWhole = isSearch ? clearance.restriction(of: narrowed) : strictest
    if list == nil, call.breakGlass == nil { clearance.noteRefusal(RestrictionStatus([ofWhole, strictest])) }
    if let refusal = clearance.refusal(ofWhole) { throw refusal }
    await oversight.record(
      try accesses(for: items.filter { clearance.refusal($0.restriction) == nil }, clearance, call))
    let withheld = items.filter { clearance.refusal($0.restriction) != nil }
    return Dictionary(withheld.map { ($0.version.name.reference, $0.restriction) }) { first, _ in first }
  }

  // MARK: Resources needed for current work

  /// Returns the references of the resources that the caller needs for its work, even if the patient is restricted:
  /// open tasks with their requests and locations, and the orders and messages on a service's list. These skip the
  /// restriction check, so that it cannot delay or withhold them.
  private func work(of call: RequestContext, in store: StoreContext) async throws -> Set<String> {
    func usedForWork(_ type: String) -> [StoredVersion] {
      let own = shown.filter { $0.name.type == type }
      let nations = Set(own.map { $0.name.id.home ?? .england }).filter { call.pass?.works(on: type, in: $0) ?? true }
      return own.filter { nations.contains($0.name.id.home ?? .england) }
    }
    if let list, list.type != R4.Task.type, !Self.describesPerson(list.type) {
      return Set(usedForWork(list.type).map(\.name.reference))
    }
    var tasks = usedForWork(R4.Task.type)
    if isOfPast { tasks = try await store.within(call.timeout).current(tasks.map { ($0.name.type, $0.name.id) }) }
    let open = Set(tasks.filter { R4.Task(json: $0.json)?.status?.isOpen == true }.map(\.name.reference))
    return [R4.ServiceRequest.type, R4.Location.type].reduce(open) { known, type in
      guard shown.contains(where: { $0.name.type == type }) else { return known }
      let named = shown.filter { known.contains($0.name.reference) }.flatMap(\.json.references)
      return known.union(
        named.compactMap { ReferenceParser.reference($0, to: type, base: call.base) }.map { "\(type)/\($0)" })
    }
  }

  private static func describesPerson(_ type: String) -> Bool { [R4.Patient.type, R4.Encounter.type].contains(type) }

  private func restriction(
    of item: DisclosedResource, _ clearance: RestrictedAccessCheck, _ call: RequestContext, _ store: StoreContext
  ) async
    -> RestrictionStatus
  {
    let (name, json) = (item.version.name, item.version.json)
    let restriction = clearance.restriction(of: item.subjects)
    // A resource that itself contains a patient's restriction label is restricted, even if the lookup failed.
    if json.holdsRestrictedPatient { return RestrictionStatus([restriction, .restricted(by: [])]) }
    // A Binary may be a letter about anybody, so treat it as restricted unless all its patients are known.
    if name.type == "Binary", item.subjects?.contains(.everybody(name.id.home ?? .england)) == true {
      return RestrictionStatus([restriction, .restricted(by: [])])
    }
    guard restriction != .unrestricted, [R4.ServiceRequest.type, R4.Location.type].contains(name.type) else {
      return restriction
    }
    // Treat the ServiceRequest and Location of an open task as unrestricted for callers who work on tasks. A dispatch
    // system needs them, and might fetch them in separate requests instead of with the task.
    for case .encounter(let id, let nation) in item.subjects ?? [] {
      for task in await store.within(call.timeout).openTasks(of: ResourceID(id.text, at: nation) ?? id)
      where name.type == R4.Location.type ? task.kind == .dispatch : task.focus == name.id {
        if call.pass?.works(on: R4.Task.type, in: task.id?.home ?? nation) ?? true { return .unrestricted }
      }
    }
    return restriction
  }

  // MARK: The access log

  private func accesses(for items: [DisclosedResource], _ clearance: RestrictedAccessCheck, _ call: RequestContext)
    throws(Problem)
    -> [Access]
  {
    var accesses: [Access] = []
    if let list { accesses.append(try call.access(to: .everybody(list.nation), shown: list.name)) }
    if let asked, shown.isEmpty, case let restriction = clearance.restriction(of: [asked]),
      clearance.refusal(restriction) == nil
    {
      accesses += try clearance.accesses(to: [asked], restriction, shown: "a search without entries")
    }
    let logged = items.filter {
      list?.isQueue != true || $0.version.name.type == R4.Patient.type || $0.restriction != .unrestricted
    }
    for (owner, items) in Dictionary(grouping: logged, by: { asked ?? $0.subjects?.first }) {
      var (items, subjects) = (items, items.flatMap { $0.subjects ?? [] })
      if owner == nil {
        // These resources are linked to no stored patient, but some, such as an address, can still be personal data.
        // Log those under `everybody`, the subject for accesses that concern no single patient.
        items = items.filter {
          [R4.Location.type, "Binary"].contains($0.version.name.type) || PatientReference(in: $0.version.json) != nil
        }
        subjects = items.map { .everybody($0.version.name.id.home ?? .england) }
      }
      let names = items.map(\.version.name)
      accesses += try clearance.accesses(
        to: subjects, RestrictionStatus(items.map(\.restriction)), shown: Self.summary(of: names),
        types: Set(names.map(\.type)))
    }
    return accesses
  }

  /// Describes resources for an access log entry, which has room for only a few ids. Up to three are listed as
  /// `TYPE/ID`. More than three are only counted, as in "4 Observation, 1 Task".
  private static func summary(of names: [VersionedID]) -> String {
    let references = Set(names.map(\.reference)).sorted()
    let counts = Dictionary(grouping: names, by: \.type).sorted { $0.key < $1.key }.map { "\($1.count) \($0)" }
    return (references.count <= 3 ? references : counts).joined(separator: ", ")
  }
}

extension RequestContext {
  /// Returns an existing resource that a write has matched, masked if necessary. Showing it counts as a read, so it is
  /// checked and logged.
  func disclosing(_ version: StoredVersion) async -> JSONValue {
    do {
      return try await DisclosedPatientData(shown: [version]).apply(to: version.served, of: self, in: cluster)
    } catch {
      return version.json.masked(for: Problem(error).status == .forbidden ? .restricted(by: []) : .unchecked)
    }
  }
}
