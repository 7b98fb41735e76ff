import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters

@Suite("A client reads a nation's key fingerprint before it sends a patient there")
struct WrongKeyTests {
  /// The requests that a keyspace has received, whether or not they took effect.
  private final class Traffic: Sendable {
    private let calls = Mutex<[MemoryKeyspace.Call]>([])

    init(_ keyspaces: MemoryKeyspace...) {
      for keyspace in keyspaces {
        keyspace.intercept { call in
          self.calls.withLock { $0.append(call) }
          return .normal
        }
      }
    }

    var writeCount: Int { calls.withLock { $0.count { if case .write = $0 { true } else { false } } } }

    var keysRead: [Key] {
      calls.withLock { $0 }.flatMap { call -> [Key] in
        switch call {
        case .read(.rows(let keys, _)): keys
        case .read(.range(let query)): [query.range.start]
        case .read, .write: []
        }
      }
    }
  }

  enum Mistake: CaseIterable {
    case developmentKeys, otherIndexKeys, noDataKey, otherDataKey

    var keys: IndexKeys {
      get throws {
        switch self {
        case .developmentKeys: .development
        case .otherIndexKeys: WrongKeyTests.keys(index: 2, data: .clear)
        case .noDataKey: WrongKeyTests.keys(index: 1, data: .clear)
        case .otherDataKey: WrongKeyTests.keys(index: 1, data: try DataKeys([secret(8)], acceptsClear: true))
        }
      }
    }
  }

  private let ward = Ward()
  private let own: IndexKeys
  private let patient = R4.Patient(
    number("9434765919"), isVerified: true, Demographics(given: "Ada", family: "Okafor", birthDate: "1961-04-02"))

  init() async throws {
    own = Self.keys(index: 1, data: try DataKeys([secret(9)]))
    _ = try await ward.desk(own).context.allowingEachRead(.seconds(600)).sealIndexKeys()
  }

  private static func keys(index: UInt8, data: DataKeys) -> IndexKeys {
    IndexKeys(nations: (0..<4).map { secret(index * 10 + $0) }, demographics: secret(index * 10 + 4), data: data)
  }

  @Test("Wrong keys send no write, and no hash of the patient's details", arguments: Mistake.allCases)
  func nothingIsSent(mistake: Mistake) async throws {
    let traffic = Traffic(ward.keyspace(.england), ward.keyspace(.scotland), ward.keyspace(.wales))
    let desk = ward.desk(try mistake.keys)
    let refusals = [
      await #expect(throws: EncounterError.self) {
        try await desk.perform(RegisterPatient(at: .england, patient), as: ward.request())
      },
      await #expect(throws: EncounterError.self) {
        let call = TakeCall(at: Ward.service111, about: patient, R4.Encounter(.virtual))
        return try await desk.perform(call, as: ward.request())
      },
    ]
    #expect(refusals.allSatisfy { $0?.code == .wrongIndexKeys && $0?.outcome == .notApplied })
    let plain = await #expect(throws: QuartetError.self) {
      try await desk.store(of: .england).put("r/Patient/1", "Ada")
    }
    #expect(plain?.code == .wrongDataKeys)
    #expect(traffic.writeCount == 0)
    #expect(traffic.keysRead.allSatisfy { $0 == Keys.indexKeys || Keys.requests.contains($0) })
  }

  @Test("The right keys read the fingerprint once, and only that of the nation that they write to")
  func once() async throws {
    let home = Traffic(ward.keyspace(.england))
    let abroad = Traffic(ward.keyspace(.scotland), ward.keyspace(.wales), ward.keyspace(.northernIreland))
    let desk = ward.desk(own)
    for _ in 0..<3 { try await ward.incident(at: desk) }
    #expect(home.keysRead.count { $0 == Keys.indexKeys } == 1)
    #expect(!abroad.keysRead.contains(Keys.indexKeys))
  }

  @Test("A client that saw no fingerprint looks again before it writes")
  func sealedLater() async throws {
    let empty = Ward()
    let early = empty.desk(.development)
    try await early.context.within(.seconds(600)).requireOwnKeys()
    _ = try await early.clusterTime(of: .england)
    _ = try await empty.desk(own).context.allowingEachRead(.seconds(600)).sealIndexKeys()
    let traffic = Traffic(empty.keyspace(.england))
    await #expect(throws: EncounterError.self) {
      try await early.perform(RegisterPatient(at: .england, patient), as: empty.request())
    }
    #expect(traffic.writeCount == 0)
  }

  @Test("A repeat gets its stored answer although the fingerprint has since been overwritten")
  func repeated() async throws {
    let request = ward.request()
    let first = try await ward.desk(own).perform(RegisterPatient(at: .england, patient), as: request)
    ward.keyspace(.england).damage([.put(key: Keys.indexKeys, value: "forged", wantsPrevious: false)])
    let again = try await ward.desk(own).perform(RegisterPatient(at: .england, patient), as: request)
    #expect(again.isRepeat && again.result == first.result)
  }
}

private func secret(_ byte: UInt8) -> [UInt8] { [UInt8](repeating: byte, count: 32) }
