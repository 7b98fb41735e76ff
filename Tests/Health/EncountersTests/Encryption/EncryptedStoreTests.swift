import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters

extension Ward {
  /// Returns another client of the same keyspaces, which uses these keys.
  func desk(_ keys: IndexKeys) -> EncounterStore<MemoryKeyspace> {
    EncounterStore(secrets: keys, clock: { Ward.now }) { keyspace($0) }
  }

  /// Opens a call for a named patient, and asks for an ambulance.
  @discardableResult
  func incident(at desk: EncounterStore<MemoryKeyspace>) async throws -> (opened: Opened, task: ResourceID) {
    let patient = R4.Patient(Demographics(given: "Ada", family: "Quillfeather"))
    let opening = OpenEncounter(at: Ward.service111, for: .new(patient), R4.Encounter(.virtual))
    let opened = try await desk.perform(opening, as: request()).result
    let asking = RequestAmbulance(
      for: opened.encounter.id, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("by the bandstand"))
    return (opened, try #require(try await desk.perform(asking, as: request()).result.task))
  }
}

@Suite("An encrypted store")
struct EncryptedStoreTests {
  private let ward = Ward()
  private var england: MemoryKeyspace { ward.keyspace(.england) }
  private var keyIDs: Set<UInt32> {
    Set(ward.keyspaces.flatMap(\.rows).filter { RowCipher.covers($0.key) }.compactMap(\.value?.keyID))
  }

  private func row(_ prefix: String) throws -> KeyValue {
    try #require(england.rows.first { $0.key.bytes.starts(with: prefix.utf8) })
  }
  private func put(_ value: Value?, at key: Key) {
    england.damage([.put(key: key, value: value ?? "", wantsPrevious: false)])
  }

  @Test("A file with one key encrypts from the first row, and no plain value's digest is ever sent")
  func fromTheFirstRow() async throws {
    let desk = ward.desk(try .numbered(1))
    let sent = Mutex<[Transaction]>([])
    england.intercept { call in
      if case .write(.transaction(let transaction)) = call { sent.withLock { $0.append(transaction) } }
      return .normal
    }
    let task = try await ward.incident(at: desk).task
    let before = sent.withLock { $0.count }
    try await desk.perform(ClaimTask(task, holder: "desk 1"), as: ward.request())
    #expect(sent.withLock { $0.count } == before + 1, "remembered rows still save the second try")
    #expect(keyIDs == [try #require(desk.context.secrets.data.newestKeyID)])
    let stored = Set(
      sent.withLock { $0 }.flatMap(\.success).compactMap {
        if case .put(_, let value, _) = $0 { value.digest } else { nil }
      })
    for case .value(let digest) in sent.withLock({ $0 }).flatMap(\.compares).map(\.target) {
      #expect(digest == .zero || stored.contains(digest))
    }
    #expect(try await desk.check().faults.isEmpty)
  }

  @Test("Keys that do not open the store fail by name, and never show an empty queue")
  func wrongKeys() async throws {
    let task = try await ward.incident(at: ward.desk(.numbered(1))).task
    let clear = Ward()
    try await clear.incident(at: clear.store)
    for desk in [ward.desk(try .numbered(clear: true)), ward.desk(try .numbered(2)), clear.desk(try .numbered(1))] {
      let errors = [
        await #expect(throws: EncounterError.self) { try await desk.dispatchQueue(of: Ward.ambulance) },
        await #expect(throws: EncounterError.self) { try await desk.check() },
        await #expect(throws: EncounterError.self) { try await ward.incident(at: desk) },
      ]
      #expect(errors.allSatisfy { $0?.code == .wrongIndexKeys }, "\(errors)")
    }
    let error = await #expect(throws: EncounterError.self) { try await ward.store.read(R4.Task.self, task) }
    #expect(error?.code == .wrongIndexKeys)
  }

  @Test(
    "A value that is forged, moved or in clear is never shown, names its node, and stops no queue", arguments: 0..<4)
  func forgeries(kind: Int) async throws {
    let desk = ward.desk(try .numbered(1))
    let (first, second) = (try await ward.incident(at: desk), try await ward.incident(at: desk))
    let key = Keys.body(R4.Patient.type, first.opened.patient)
    let plain = try #require(try await desk.store(of: .england).get(key).value?.value)
    let forged: Value? = [
      try row("r/Patient/\(second.opened.patient)").value, plain,
      RowCipher(try .numbered(2), of: .england).stored(plain.bytes, at: key, like: nil),
      RowCipher(desk.context.secrets, of: .wales).stored(plain.bytes, at: key, like: nil),
    ][kind]
    for place in [key, try row("q/disp/").key] { put(forged, at: place) }
    let pointer = Keys.ofEncounter(first.opened.encounter.id, R4.Task.type, second.task)
    put(forged, at: pointer)

    let log = GapLog()
    let fresh = ward.desk(desk.context.secrets).reportingDamage { log.note($0) }
    let node = try await england.get(key).node
    let error = await #expect(throws: EncounterError.self) {
      try await fresh.read(R4.Patient.self, first.opened.patient)
    }
    #expect(error?.code == .damaged && error?.message.contains("node \(node)") == true)
    #expect(try await Set(fresh.dispatchQueue(of: Ward.ambulance).map(\.task)) == [first.task, second.task])
    let tasks = try await fresh.context.within(.seconds(60)).parts(
      R4.Task.type, of: first.opened.encounter.id, limit: 10)
    #expect(tasks.names.map(\.id) == [first.task])
    #expect(log.damaged.count == 3 && log.damaged.allSatisfy { $0.node == node })
    #expect(try await fresh.check().faults.count { $0.message.hasPrefix("the row") } == 3)
    _ = try await fresh.rebuildIndexes()
    #expect(
      try await fresh.check().faults.count { $0.message.hasPrefix("the row") } == ([0, 3].contains(kind) ? 1 : 3))
  }

  @Test("A node that answers with another patient's true row is refused")
  func otherRow() async throws {
    struct Swapping: KeyValueStore {
      let store: MemoryKeyspace
      var name: String { store.name }
      func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value>
      {
        try await store.read(.range(RangeQuery(range: KeyRange(prefix: "r/Patient/"))), options: options)
      }
      func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
        async throws(QuartetError)
        -> StaleReply<ReadResult.Value>
      { try await store.readStale(query, within: bound, options: options) }
      func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
        try await store.write(command, options: options)
      }
    }
    let desk = ward.desk(try .numbered(1))
    try await ward.incident(at: desk)
    let lying = StoreContext(secrets: desk.context.secrets) { Swapping(store: ward.keyspace($0)) }.store(of: .england)
    #expect(
      await #expect(throws: QuartetError.self) { try await lying.get("r/Patient/other") }?.code == .malformedAnswer)
    #expect(
      await #expect(throws: QuartetError.self) { try await lying.get(["r/Patient/other"]) }?.code == .malformedAnswer)
  }

  @Test("A switch and a rotation that are broken off go on, while desks work and never write the old form again")
  func rotation() async throws {
    try await england.put("rota/monday", "plain")
    let desk = ward.desk(try .numbered(1, 2, clear: true))
    for _ in 0..<4 { try await ward.incident(at: desk) }
    #expect(keyIDs == [0])
    for keys in [try IndexKeys.numbered(1, clear: true), try .numbered(1, 2)] {
      // This client has cached the old key fingerprint, and will later send a put without any condition of its own.
      let late = ward.desk(desk.context.secrets).store(of: .england)
      _ = try await late.get(Keys.indexKeys)
      let batches = Atomic(0)
      england.intercept { call in
        guard case .write(.transaction(let sent)) = call, sent.success.count == 100 else { return .normal }
        let number = batches.add(1, ordering: .relaxed).newValue
        if number == 1, let item = try? await desk.dispatchQueue(of: Ward.ambulance).first(where: { $0.lease == nil }) {
          await #expect(throws: Never.self) {
            try await desk.perform(ClaimTask(item.task, holder: "1"), as: ward.request())
          }
        }
        return number == 1 ? .answerLost : .normal
      }
      await #expect(throws: EncounterError.self) {
        try await ward.desk(keys).context.allowingEachRead(.seconds(60)).encrypt()
      }
      try await ward.incident(at: desk)
      #expect(
        try await ward.desk(keys).context.allowingEachRead(.seconds(60)).encrypt().allSatisfy { $0.badRowCount == 0 })
      try await late.put(Keys.knownQueue("RX7"), [])
      #expect(keyIDs == [try #require(keys.data.newestKeyID)])
    }
    #expect(try await ward.desk(.numbered(2)).check().faults.isEmpty)
    #expect(try await england.get("rota/monday").value?.value == "plain")
  }

  @Test("The checker takes a slot that was booked again for no double booking after a rotation")
  func rebookedSlots() async throws {
    let slots = try await ward.publishSlots(2)
    let encounter = try await ward.openCall().encounter.id
    for _ in 0..<6 {
      let booking = try await ward.run(BookAppointment(slots[0], for: encounter)).id
      let moved = try await ward.run(RebookAppointment(booking, to: slots[1], reason: "later"))
      try await ward.run(CancelAppointment(moved.resources[0].id, reason: "better"))
    }
    try await ward.run(BookAppointment(slots[0], for: encounter))
    for keys in [try IndexKeys.numbered(1, clear: true), try .numbered(1, 2)] {
      _ = try await ward.desk(keys).context.allowingEachRead(.seconds(60)).encrypt()
      #expect(try await ward.desk(keys).check().faults == [])
    }
  }

  @Test("A rebuild with a key file that lacks the key of most rows changes none of them")
  func rebuildWithoutKey() async throws {
    let desk = ward.desk(try .numbered(1))
    try await ward.incident(at: desk)
    let newer = try IndexKeys.numbered(2)
    let queued = try row("q/disp/").key
    for key in [Keys.indexKeys, queued] {
      let plain = try RowCipher(desk.context.secrets, of: .england).open(
        #require(england.rows.first { $0.key == key }?.value), at: key)
      put(RowCipher(newer, of: .england).stored(plain.bytes, at: key, like: nil), at: key)
    }
    let before = england.rows
    #expect(try await ward.desk(newer).rebuildIndexes().mended == 0)
    #expect(england.rows == before)
    // The first client lacks the new key, so its write fails.
    await #expect(throws: QuartetError.self) { try await desk.store(of: .england).put(Keys.knownQueue("RX7"), []) }
  }

  @Test("A false seal in clear is replaced by an encrypted one")
  func falseSeal() async throws {
    let keys = try IndexKeys.numbered(1, clear: true)
    _ = try await ward.desk(keys).context.allowingEachRead(.seconds(60)).encrypt()
    put("junk", at: Keys.indexKeys)
    #expect(try await ward.desk(keys).context.within(.seconds(60)).replaceSeal(of: .england, isForced: false))
    #expect(keyIDs == [try #require(keys.data.newestKeyID)])
  }

  @Test("A row that does not open is named and left, and is never made genuine")
  func badRowInRotation() async throws {
    try await ward.incident(at: ward.desk(.numbered(1)))
    put("a ransom note", at: "r/Patient/forged")
    let done = try await ward.desk(.numbered(1, 2)).context.allowingEachRead(.seconds(60)).encrypt()
    #expect(done.flatMap(\.badRows).map(\.key) == ["r/Patient/forged"])
    #expect(try row("r/Patient/forged").value == "a ransom note")
  }
}
