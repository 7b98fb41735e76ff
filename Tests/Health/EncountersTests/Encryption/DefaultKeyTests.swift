import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetGateway

@Suite("A store that is given no keys")
final class DefaultKeyTests {
  private let ward = Ward()
  private let directory: TemporaryDirectory
  private let path: String
  private let details = Demographics(given: "Ada", family: "Okafor", birthDate: "1961-04-02")

  init() throws {
    directory = try TemporaryDirectory()
    path = directory.path + "/keys.json"
    try write(digit: 1)
  }

  private func write(digit: Int) throws {
    let keys = (0...5).map { JSONValue.string(String(repeating: "\(digit)\($0)", count: 32)) }
    let members = zip(Nation.allCases.map(\.description) + ["demographics"], keys).map { JSONMember($0, $1) }
    try LocalFiles.replace(
      path, with: [0xEF, 0xBB, 0xBF] + JSONValue.object(members + [JSONMember("data", [keys[5]])]).serialized(),
      mode: 0o600)
  }

  private func store(file: String?, usesTLS: Bool = true) -> EncounterStore<MemoryKeyspace> {
    EncounterStore(ward.keyspaces, defaults: DefaultKeys(usesTLS: usesTLS, name: file), clock: { Ward.now })
  }

  @discardableResult
  private func register(with store: EncounterStore<MemoryKeyspace>, in nation: Nation = .england) async throws
    -> [EncounterWarning.Code]
  {
    let patient = R4.Patient(number("9434765919"), isVerified: false, details)
    return try await store.perform(RegisterPatient(at: nation, patient), as: ward.request()).codes.filter {
      $0 != .sharedNumber
    }
  }

  private var encrypted: Set<Bool?> { Set(ward.rows("r/").map { $0.value?.isEncrypted }) }

  @Test("Over TLS it uses the file, whatever it is asked first")
  func usesFile() async throws {
    #expect(try await register(with: store(file: path)) == [] && encrypted == [true])
    #expect(try await store(file: path).findPatients(number("9434765919")).patients.count == 1)
    #expect(try await store(file: path).matchPatients(details).patients.count == 1)
    #expect(try await store(file: path).check().faults.isEmpty)
    let stale = try await store(file: path).lastKnown(maxAge: .seconds(1)) { try await $0.matchPatients(details) }
    #expect(stale.staleValue.patients.count == 1)
  }

  @Test("An unreadable or wrong file is an error, and nothing is stored")
  func badFile() async throws {
    let error = await #expect(throws: EncounterError.self) {
      try await self.register(with: self.store(file: self.path + "x"))
    }
    #expect(error?.code == .wrongIndexKeys && error?.message.contains("QUARTET_INDEX_KEYS") == true && encrypted == [])
    try await register(with: store(file: path))
    try write(digit: 2)
    let other = await #expect(throws: EncounterError.self) {
      try await self.register(with: self.store(file: self.path))
    }
    #expect(other?.code == .wrongIndexKeys && ward.rows("r/Patient/").count == 1)
  }

  @Test("Without TLS it uses the development keys. With TLS it needs their name, even if the cluster has them")
  func development() async throws {
    #expect(try await register(with: store(file: path, usesTLS: false)) == [] && encrypted == [false])
    let calls = ward.keyspaces.map(\.callCount)
    let unnamed = await #expect(throws: EncounterError.self) { try await self.register(with: self.store(file: nil)) }
    #expect(unnamed?.code == .wrongIndexKeys && unnamed?.message.contains(".development") == true)
    #expect(ward.keyspaces.map(\.callCount) == calls)

    let named = await #expect(throws: EncounterError.self) {
      try await self.register(with: self.store(file: self.path))
    }
    #expect(named?.code == .wrongIndexKeys && ward.rows("r/Patient/").count == 1)
    #expect(try await register(with: store(file: "development")) == [] && ward.rows("r/Patient/").count == 2)
  }

  @Test("A nation that pretends to have the development keys does not change the keys of the others")
  func pretence() async throws {
    ward.keyspace(.scotland).damage(IndexKeys.development.sealing)
    try await register(with: store(file: path))
    #expect(encrypted == [true])
  }
}
