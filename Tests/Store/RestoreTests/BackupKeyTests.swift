import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica
import QuartetRestore
import QuartetSystem
import Testing

@Suite("A writer that keeps the old backup key is named")
struct BackupKeyTests {
  private let bench: Bench
  private let writers: [Bench.Node]
  private let newKey: PrivateKey
  private let newCertificate: String

  init() throws {
    let bench = try Bench()
    let pair = try EncryptionRecipients.makePair()
    (self.bench, newKey, newCertificate) = (bench, pair.key, bench.newPath())
    try LocalFiles.replace(newCertificate, with: pair.certificate.pem)
    writers = try ["wales-1", "wales-2"].map { try Bench.Node($0, bench) }
    try writeAndBackUp(writers)
  }

  private func writeAndBackUp(_ running: [Bench.Node]) throws {
    try bench.write(.put("k"), on: writers[0], writers[1])
    for node in running { node.backUp(.wanted) }
  }

  @Test("It is named with or without the new key, until it has followed")
  func rotation() throws {
    #expect(try bench.open().keyWarnings(newestKey: bench.key).isEmpty)
    writers[0].certificate = newCertificate
    try writeAndBackUp(writers)
    #expect(try bench.open().keyWarnings().map { $0.contains("different keys") } == [true])
    #expect(try bench.open().keyWarnings(newestKey: newKey).map { $0.contains("backups of wales-2") } == [true])

    writers[1].certificate = newCertificate
    try writeAndBackUp(writers)
    #expect(try bench.open().keyWarnings().isEmpty && bench.open().keyWarnings(newestKey: newKey).isEmpty)
  }

  @Test("A writer that was retired before the rotation is not named")
  func retired() throws {
    writers[0].certificate = newCertificate
    try writeAndBackUp([writers[0]])
    #expect(try bench.open().keyWarnings().isEmpty && bench.open().keyWarnings(newestKey: newKey).isEmpty)
  }

  @Test("Writers that all keep the old key are named, unless theirs is a former cluster")
  func former() throws {
    func warnings() throws -> [String] {
      let own = try BackupRepository.all(in: "\(Bench.repository)/\(Bench.cluster.hex)", files: bench.mount)
      return own.flatMap { $0.keyWarningsUnlessFormer(newestKey: newKey) }
    }
    #expect(try warnings().count == 2)
    try BenchCluster(1, bench).backUp()
    #expect(try warnings().isEmpty)
  }
}
