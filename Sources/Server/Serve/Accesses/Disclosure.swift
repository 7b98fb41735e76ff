import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

/// What one FHIR answer tells about people. Every stored resource passes through this before it is sent.
struct Disclosure: Sendable {
  /// A service's list of many people, such as a queue.
  struct List: Sendable {
    let name: String
    let type: String
    let nation: Nation
    /// Whether a filter would confirm a guess of what a masked entry hides.
    var isFilteredByContent: Bool = false

    /// A queue is polled all day, so it is logged as a whole.
    var isQueue: Bool { [R4.Task.type, R4.Communication.type].contains(type) }
  }

  private struct Item {
    let version: StoredVersion
    /// Nil if nobody can tell whose it is.
    var subjects: [Access.Subject]?
    var restriction: Restriction = .unrestricted
  }

  /// The resources in the answer.
  var shown: [StoredVersion] = []
  /// The patient or encounter that a search names. Even an empty answer tells something about it.
  var asked: Access.Subject?
  /// Those whose resources a search has narrowed by their content. What is left of them tells that content.
  var narrowed: Set<Access.Subject> = []
  var list: List?
  /// Whether the answer shows an earlier moment, at which a task was open that may have ended since.
  var isOfPast: Bool = false

  /// Returns the answer as the caller may see it, and records that.
  ///
  /// - Parameter store: it has the server's own rights, and is as fresh as the answer.
  func apply(to answer: JSONValue, of call: Call, in store: GuardedStore) async throws -> JSONValue {
    answer.masking(try await withheld(from: call, in: store, isSearch: answer.isSearchResult))
  }

  /// Forgets what nobody who works on a queue is checked or logged for.
  mutating func removeWork(of call: Call, in store: GuardedStore) async throws {
    let work = try await work(of: call, in: store)
    shown.removeAll { work.contains($0.name.reference) }
  }

  /// The same as ``apply(to:of:in:)``, but it only names the entries to mask.
  func withheld(from call: Call, in store: GuardedStore, isSearch: Bool) async throws -> [String: Restriction] {
    guard let oversight = call.oversight else { return [:] }
    if let list, shown.isEmpty, asked == nil, narrowed.isEmpty {
      await oversight.record([try call.access(to: .everybody(list.nation), shown: list.name)])
      return [:]
    }
    let work = try await work(of: call, in: store)
    let personal = shown.filter { list?.isQueue != true || !work.contains($0.name.reference) }
    var items = await zip(personal, store.subjects(of: personal, timeout: call.timeout)).map { version, subjects in
      Item(version: version, subjects: asked.map { (subjects ?? []) + [$0] } ?? subjects)
    }
    let guarded = items.indices.filter { call.isGuarded && !work.contains(items[$0].version.name.reference) }
    let isListKept =
      list.map { !$0.isFilteredByContent || call.pass?.works(on: $0.type, in: $0.nation) != false } ?? false
    // A long record must not use up the time for the check.
    let narrowed = isListKept || narrowed.isEmpty ? [] : asked.map { [$0] } ?? Array(narrowed)
    let subjects = guarded.flatMap { items[$0].subjects ?? [] } + narrowed + [asked].compactMap(\.self)
    let clearance = await Clearance(for: call, about: Set(subjects), in: store, timeout: call.timeout)
    for index in guarded { items[index].restriction = await restriction(of: items[index], clearance, call, store) }
    // An imported place may not tell whose it is, so one that comes along may be that of any entry.
    let strictest = Restriction(items.map(\.restriction))
    for index in guarded where items[index].version.name.type == R4.Location.type && items[index].subjects == [] {
      items[index].restriction = strictest
    }

    let ofWhole = isSearch ? clearance.restriction(of: narrowed) : strictest
    if list == nil, call.breakGlass == nil { clearance.noteRefusal(Restriction([ofWhole, strictest])) }
    if let refusal = clearance.refusal(ofWhole) { throw refusal }
    await oversight.record(
      try accesses(for: items.filter { clearance.refusal($0.restriction) == nil }, clearance, call))
    let withheld = items.filter { clearance.refusal($0.restriction) != nil }
    return Dictionary(withheld.map { ($0.version.name.reference, $0.restriction) }) { first, _ in first }
  }

  // MARK: Work in hand

  /// Returns what the caller needs for its work, whoever the patient is: open tasks with their requests and places,
  /// and the orders and messages on a service's list. No check can delay or withhold these.
  private func work(of call: Call, in store: GuardedStore) async throws -> Set<String> {
    guard call.isGuarded else { return Set(shown.filter { !Self.describesPerson($0.name.type) }.map(\.name.reference)) }
    func isWorked(_ version: StoredVersion) -> Bool {
      call.pass?.works(on: version.name.type, in: version.name.id.home ?? .england) ?? true
    }
    if let list, list.type != R4.Task.type, !Self.describesPerson(list.type) {
      return Set(shown.filter { $0.name.type == list.type && isWorked($0) }.map(\.name.reference))
    }
    var tasks = shown.filter { $0.name.type == R4.Task.type && isWorked($0) }
    if isOfPast { tasks = try await store.current(tasks.map { ($0.name.type, $0.name.id) }, timeout: call.timeout) }
    let open = Set(tasks.filter { R4.Task(json: $0.json)?.status?.isOpen == true }.map(\.name.reference))
    return [R4.ServiceRequest.type, R4.Location.type].reduce(open) { known, type in
      let named = shown.filter { known.contains($0.name.reference) }.flatMap(\.json.references)
      return known.union(named.compactMap { Notation.reference($0, to: type, base: call.base) }.map { "\(type)/\($0)" })
    }
  }

  private static func describesPerson(_ type: String) -> Bool { [R4.Patient.type, R4.Encounter.type].contains(type) }

  private func restriction(of item: Item, _ clearance: Clearance, _ call: Call, _ store: GuardedStore) async
    -> Restriction
  {
    let (name, json) = (item.version.name, item.version.json)
    let restriction = clearance.restriction(of: item.subjects)
    // A label in the answer itself needs no check that could fail.
    if json.holdsRestrictedPatient { return Restriction([restriction, .restricted(by: [])]) }
    // A Binary may be anybody's letter, so it is guarded unless all its patients are known.
    if name.type == "Binary", item.subjects?.contains(.everybody(name.id.home ?? .england)) == true {
      return Restriction([restriction, .restricted(by: [])])
    }
    guard restriction != .unrestricted, [R4.ServiceRequest.type, R4.Location.type].contains(name.type) else {
      return restriction
    }
    // A dispatch system may follow an open task's references one by one.
    for case .encounter(let id, let nation) in item.subjects ?? [] {
      for task in await store.openTasks(of: ResourceID(id.text, at: nation) ?? id, timeout: call.timeout)
      where name.type == R4.Location.type ? task.kind == .dispatch : task.focus == name.id {
        if call.pass?.works(on: R4.Task.type, in: task.id?.home ?? nation) ?? true { return .unrestricted }
      }
    }
    return restriction
  }

  // MARK: The log

  private func accesses(for items: [Item], _ clearance: Clearance, _ call: Call) throws(Problem) -> [Access] {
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
        // These may be somebody's, but name no record.
        items = items.filter {
          [R4.Location.type, "Binary"].contains($0.version.name.type) || PatientReference(in: $0.version.json) != nil
        }
        subjects = items.map { .everybody($0.version.name.id.home ?? .england) }
      }
      let names = items.map(\.version.name)
      accesses += try clearance.accesses(
        to: subjects, Restriction(items.map(\.restriction)), shown: Self.summary(of: names),
        types: Set(names.map(\.type)))
    }
    return accesses
  }

  /// An entry of the log has room for only a few ids.
  private static func summary(of names: [VersionedID]) -> String {
    let references = Set(names.map(\.reference)).sorted()
    let counts = Dictionary(grouping: names, by: \.type).sorted { $0.key < $1.key }.map { "\($1.count) \($0)" }
    return (references.count <= 3 ? references : counts).joined(separator: ", ")
  }
}

extension Call {
  /// Returns a resource that a write has found and not made. To be shown it is a read.
  func disclosing(_ version: StoredVersion) async -> JSONValue {
    do { return try await Disclosure(shown: [version]).apply(to: version.served, of: self, in: cluster) } catch {
      return version.json.masked(for: Problem(error).status == .forbidden ? .restricted(by: []) : .unchecked)
    }
  }
}
