import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire
import Testing

@Suite("Transactions on control rows")
struct ControlRowsTests {
  private let state = MemoryState(
    header: StateHeader(
      applied: 1, appliedTerm: 0, base: 0, logTime: .zero, compacted: .zero, chainHead: .zero, setHash: .zero,
      liveKeys: 0, liveBytes: 0, sessions: 0, remembered: 0, featureLevel: 1, configuration: [], configurationIndex: 1,
      entryHash: .zero))

  private func read() throws -> ControlRows {
    try ControlRows(state.rows(ControlKey.range, asOf: nil, limit: 100, keysOnly: false, reverse: false))
  }

  /// Applies the transaction, and returns true if its conditions held.
  private func write(_ transaction: Transaction) throws -> Bool {
    let command = Command(envelope: Envelope(), body: .transaction(transaction))
    try command.validate()
    let evaluation = try state.execute(
      command, index: state.header.applied + 1, term: 1, logTime: .zero, entryHash: .zero)
    guard case .transaction(let result) = evaluation.result else { return false }
    return result.succeeded
  }

  private func group(_ replica: UInt64) throws -> GroupRow {
    let store = Identifier(high: 1, low: replica)
    return try GroupRow(members: [
      GroupRow.Replica(replica: ReplicaID(replica), node: NodeID("wales-1")!, store: store, role: .voter)
    ])
  }

  @Test("Of two changes planned on the same rows the second is refused")
  func conflict() throws {
    let (one, other) = (try read(), try read())
    #expect(
      try write(one.transaction([.nextReplica(NextReplicaRow(ReplicaID(7))), .group(keyspace: "wales", group(6))])))
    #expect(try !write(other.transaction([.group(keyspace: "england", group(6))])))
    let now = try read()
    #expect(now.groups == ["wales": try group(6)])
    #expect(now.nextReplica?.replica == ReplicaID(7))
    #expect(try write(now.transaction([.group(keyspace: "england", group(7))])))
    // A concurrent write to another group's row must also make the transaction fail.
    #expect(try write(read().transaction([.group(keyspace: "wales", group(8))])))
    #expect(try !write(now.transaction([.group(keyspace: "scotland", group(7))])))
  }

  private func genesis(level: UInt16) -> Genesis {
    Genesis(cluster: .zero, epoch: 1, createdAt: .zero, featureLevel: level, nodes: [], groups: [])
  }

  /// Writes what the leader of `system` would write by itself, and returns the era.
  private func settle(_ genesis: Genesis) throws -> UInt32 {
    let overdue = try read().overdueChanges(in: genesis)
    if !overdue.isEmpty {
      let transaction = try read().transaction(overdue)
      #expect(try write(transaction) && !write(transaction))
    }
    #expect(try read().overdueChanges(in: genesis).isEmpty)
    return try read().era
  }

  @Test("A cluster below level 5 raises itself, and each later membership change raises the era once", arguments: 1...4)
  func era(level: UInt16) throws {
    let genesis = genesis(level: level)
    let first = try settle(genesis)
    #expect(try first == 1 && read().level == 5)
    #expect(try write(read().transaction([.goals([])])) && settle(genesis) == first)
    let change = ControlRows.Change.group(keyspace: "system", try group(6))
    #expect(
      try write(read().transaction(read().raisingEra(with: [change], in: genesis))) && settle(genesis) == first + 1)
    #expect(try write(read().transaction([change])) && settle(genesis) == first + 2)
  }

  @Test(
    "A copy from before a membership change ends in an earlier era, although it raises itself too",
    arguments: 0...2, [false, true])
  func oldCopy(changesBefore: UInt64, wasFinishedByHand: Bool) throws {
    let genesis = genesis(level: 1)
    for number in 0..<changesBefore {
      #expect(try write(read().transaction([.group(keyspace: "system", group(6 + number))])))
    }
    guard case .era(let ofCopy)? = try read().overdueChanges(in: genesis).last else {
      Issue.record("the copy begins no era")
      return
    }
    #expect(try write(read().transaction([.group(keyspace: "system", group(9))])))
    if wasFinishedByHand {
      // Release 0.8.0 began with era 1, whatever had happened before.
      #expect(try write(read().transaction([.level(5), .era(1)])) && read().isEraWithinReachOfCopies(in: genesis))
      #expect(try write(read().transaction(read().raisingEra(with: [.level(5)], in: genesis))))
    }
    #expect(try settle(genesis) > ofCopy && !read().isEraWithinReachOfCopies(in: genesis))
  }

  @Test("A copy that has an era never raises it by itself, so it cannot overtake a cluster of 0.8.0", arguments: 4...5)
  func copyWithEra(level: UInt16) throws {
    for number in 0..<4 as Range<UInt64> {
      #expect(try write(read().transaction([.group(keyspace: "system", group(6 + number))])))
    }
    #expect(try write(read().transaction([.level(level), .era(1)])))
    #expect(try settle(genesis(level: 1)) == 1 && read().level == 5)
  }

  @Test("A new cluster is in era 1 without a row, so its first change begins era 2")
  func firstEra() throws {
    #expect(try read().overdueChanges(in: genesis(level: 5)).isEmpty)
    #expect(try read().raisingEra(with: [.group(keyspace: "wales", group(6))], in: genesis(level: 4)).last == .era(2))
  }

  @Test("A row that cannot be read is named; rows of other kinds are not read")
  func unreadable() throws {
    func item(_ key: Key) -> KeyValue {
      KeyValue(key: key, value: "[]", createRevision: Revision(2), modRevision: Revision(2), version: 1)
    }
    #expect(try ControlRows([item("c/later/x")]).groups.isEmpty)
    do {
      _ = try ControlRows([item("c/next")])
      Issue.record("an array was read as a row")
    } catch { #expect(error.description == "row 'c/next': 'row' must be an object") }
  }
}
