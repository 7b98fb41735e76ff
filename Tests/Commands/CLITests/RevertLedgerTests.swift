import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetOperating
import Testing

@Suite("What a revert puts back")
struct RevertLedgerTests {
  /// A model of a keyspace with its full history. Writing an empty string deletes the key.
  private struct Past {
    var states: [[Key: StateRow]] = [[:]]
    var changes: [(rows: [StateRow], isChosen: Bool)] = []

    var values: [Key: Value] { values(states.count - 1) }
    func values(_ revision: Int) -> [Key: Value] { states[revision].compactMapValues(\.value) }

    @discardableResult
    mutating func write(_ values: [Key: Value?], isChosen: Bool) -> [StateRow] {
      var state = states[states.count - 1]
      let rows = values.filter { $0.value != nil || state[$0.key] != nil }.map { key, value in
        StateRow(
          revision: Revision(UInt64(states.count)), ordinal: 0, key: key, value: value, createRevision: .zero,
          version: value == nil ? 0 : (state[key]?.version ?? 0) + 1)
      }
      for row in rows { state[row.key] = row.value == nil ? nil : row }
      states.append(state)
      changes.append((rows, isChosen))
      return rows
    }

    mutating func service(_ values: [Key: String]) { write(values.mapValues(Self.value), isChosen: false) }
    mutating func attack(_ values: [Key: String]) { write(values.mapValues(Self.value), isChosen: true) }
    static func value(_ text: String) -> Value? { text.isEmpty ? nil : Value(Array(text.utf8)) }

    func plan(keyByKey: Bool = false) -> RevertPlanner.Plan {
      var ledger = RevertPlanner()
      for (rows, isChosen) in changes {
        guard isChosen else {
          ledger.pass(rows)
          continue
        }
        for part in RevertPlanner.parts(of: rows, keyByKey: keyByKey) { ledger.select(part) }
      }
      for (revision, keys) in ledger.unread {
        ledger.learn(keys.map { values(Int(revision.rawValue) - 1)[$0]?.digest }, before: revision)
      }
      return ledger.plan()
    }

    mutating func carryOut(_ steps: some Sequence<RevertPlanner.Step>) {
      for step in steps {
        let before = values(Int(step.revision.rawValue) - 1)
        for planned in step.keys {
          let latest = states[states.count - 1][planned.key]?.revision ?? .zero
          #expect(latest == planned.expected)
          #expect(planned.existed == (before[planned.key] != nil))
        }
        write(Dictionary(uniqueKeysWithValues: step.keys.map { ($0.key, before[$0.key]) }), isChosen: false)
      }
    }
  }

  @Test("A transaction of which a key has changed since is left whole, and so is what it has overwritten")
  func conflict() {
    var past = Past()
    past.service(["a": "1", "b": "1", "c": "1"])
    past.attack(["a": "x"])
    past.attack(["a": "y", "b": "y"])
    past.attack(["c": ""])
    past.service(["b": "2"])
    #expect(past.plan().conflicts.map(\.keys) == [["b"], ["a"]] && past.plan().keyCount == 1)
    past.carryOut(past.plan(keyByKey: true).steps)
    #expect(past.values == ["a": "1", "b": "2", "c": "1"].compactMapValues(Past.value))
  }

  @Test("A key that a service has put and deleted since stays deleted")
  func deletedAgain() {
    var past = Past()
    past.service(["lock": "1"])
    past.attack(["lock": ""])
    past.service(["lock": "2"])
    past.service(["lock": ""])
    #expect(past.plan().steps.isEmpty && past.plan().conflicts.count == 1)
  }

  @Test("One key that was put again does not keep a large deletion from being put back")
  func largeDeletion() {
    var past = Past()
    let keys = (0..<300).map { Key("r/\($0)") }
    past.service(Dictionary(uniqueKeysWithValues: keys.map { ($0, "1") }))
    past.attack(Dictionary(uniqueKeysWithValues: keys.map { ($0, "") }))
    past.service(["r/7": "2"])
    #expect(past.plan().keyCount == 299 && past.plan().conflicts.map(\.keys) == [["r/7"]])
  }

  @Test(
    "Nothing of a service is overwritten, and a repeat ends where one run does", arguments: 0..<200 as Range<UInt64>)
  func random(seed: UInt64) {
    var (random, past) = (SplitMix64(seed: seed), Past())
    let isAlone = seed.isMultiple(of: 4)
    for number in 0..<30 {
      let keys = Set((0...random.below(3)).map { _ in Key("k\(random.below(14))") }).sorted()
      let values = Dictionary(uniqueKeysWithValues: keys.map { ($0, random.oneIn(4) ? "" : "v\(number)") })
      if number < 10 || (!isAlone && random.oneIn(4)) { past.service(values) } else { past.attack(values) }
    }
    let plan = past.plan()
    var (whole, broken) = (past, past)
    whole.carryOut(plan.steps)
    if isAlone { #expect(whole.values == past.values(10) && plan.conflicts.isEmpty) }
    for key in Set(past.changes.flatMap(\.rows).map(\.key)) {
      // After the revert, each key has the value of its last write that was either not selected or skipped as a
      // conflict.
      let listed = Set(plan.conflicts.map(\.unit.revision))
      let kept = past.changes.flatMap { rows, isChosen in rows.filter { !isChosen || listed.contains($0.revision) } }
      #expect(whole.values[key] == kept.last { $0.key == key }?.value)
    }
    #expect(whole.plan().steps.isEmpty)
    broken.carryOut(plan.steps.prefix(random.below(plan.steps.count + 1)))
    broken.carryOut(broken.plan().steps)
    #expect(broken.values == whole.values)
  }

  @Test("An operation is known by its new request record, or by claims and markers alone")
  func operations() {
    var past = Past()
    let id = String(repeating: "0a", count: 16)
    func trace(_ keys: Key...) -> LibraryWriteKind? {
      LibraryWriteKind(past.write(Dictionary(uniqueKeysWithValues: keys.map { ($0, Value([1])) }), isChosen: true))
    }
    #expect(trace("r/Task/1", Key("rq/" + id)) == .request(id) && trace("un/pid/x", "un/fence/x") == .beside)
    let others = [
      trace(Key("rq/" + id)), trace("r/Task/1", "rq/cover"), trace("un/pid/x"), trace("un/rx/y", "r/Task/2"),
    ]
    #expect(others == [nil, nil, nil, nil])
  }
}
