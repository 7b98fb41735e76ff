import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRestore
import QuartetRig
import QuartetStorage
import Testing

/// A cluster of the keyspaces `wales` and `system`. All clusters of one ``Bench`` back up into its repository.
final class BenchCluster {
  /// The result of a restore, with the requests that it gave to `undone.csv`.
  struct Restored {
    let outcome: RestoreJob.Outcome
    let directory: String
    let listed: [Identifier]
    let asked: [Identifier]

    func ids(_ standing: OtherCluster.Standing) -> [Identifier] {
      outcome.others.filter { $0.standing == standing }.map(\.id)
    }
  }

  /// How the cluster knows a request.
  enum Knowledge {
    case applied, undone, nothing
  }

  static let administrator = "h/person/a"

  let bench: Bench
  let id: Identifier
  let wales: Bench.Node
  let system: Bench.Node

  var directory: String { "\(Bench.repository)/\(id.hex)" }

  init(_ number: Int, from restored: Restored? = nil, _ bench: Bench) throws {
    let id = Identifier(high: 9, low: UInt64(number))
    func node(_ keyspace: String) throws -> Bench.Node {
      let state = restored.map { "\($0.directory)/\(RestoreJob.fileName(keyspace))" }
      return try Bench.Node("\(keyspace)-1", of: keyspace, in: id, state: state, on: bench.states, bench)
    }
    (self.bench, self.id, wales, system) = (bench, id, try node("wales"), try node("system"))
    bench.time += 60_000
    if restored == nil { try change(.grant(Self.administrator, roles: ["administrator"])) }
  }

  /// Runs a request. With an even id it leaves a record, as an operation on encounters does. With an odd id it is a
  /// plain write with an idempotency key.
  @discardableResult
  func request(_ number: UInt64) throws -> Identifier {
    let id = Identifier(high: 1, low: number)
    if number.isMultiple(of: 2) {
      try bench.write(.put("rq/\(id.hex)", "k/\(id.hex)"), on: wales)
    } else {
      try bench.write(.put("k/\(id.hex)"), as: id, on: wales)
    }
    return id
  }

  func knowledge(of request: Identifier) throws -> Knowledge {
    let remembered = try wales.store.remembered(request)
    let record = try wales.store.row(Key("rq/\(request.hex)"))?.value
    let isApplied = try wales.store.row(Key("k/\(request.hex)")) != nil
    let isRefused = record == "undone" || (remembered != nil && remembered == remembered?.undone)
    #expect(!(isApplied && isRefused), "a request that the cluster has must get its original answer")
    return isApplied ? .applied : isRefused ? .undone : .nothing
  }

  func change(_ change: ControlRows.Change) throws {
    try bench.write(.transaction(Transaction(success: ControlRows().transaction([change]).success)), on: system)
  }

  func revoke(_ key: Digest) throws { try change(.revoked(key, RevokedRow(name: "x", by: "", at: "", reason: ""))) }

  func metadata() throws -> ControlRows {
    try ControlRows(try system.store.rows(ControlKey.range, asOf: nil, limit: 999, keysOnly: false, reverse: false))
  }

  func backUp() {
    wales.backUp()
    system.backUp()
  }

  /// Compacts `system`, makes a new full copy, and prunes the earlier series. No backup then records a deletion.
  func compactAndPrune() throws {
    try bench.write(.compact(system.revision), on: system)
    backUp()
    try system.sweep()
    let earlier = bench.rowFiles.filter { $0.hasPrefix("\(directory)/system/") }
    system.backUp(.wanted)
    let series = Set(earlier.map { $0.split(separator: "/").prefix(4).joined(separator: "/") })
    for path in bench.disk.paths where series.contains(where: { path.hasPrefix("/\($0)/") }) {
      try bench.disk.delete(path)
    }
  }

  /// Restores this cluster from its own directory, as the refusal for several clusters advises.
  func restore(
    _ point: RestoreJob.RequestedRecoveryPoint = .end, _ change: (inout RestoreJob) throws -> Void = { _ in }
  ) throws -> Restored {
    var (listed, asked) = ([Identifier](), [Identifier]())
    var job = RestoreJob()
    (job.keys, job.points) = ([bench.key], ["wales": point, "system": .end])
    job.now = WallTime(milliseconds: bench.time)
    job.repositories = try BackupRepository.inSight(of: [directory], files: bench.mount)
    job.confirm = { later, _ in asked += later.map(\.id) }
    job.undoRequest = { _, id, _ in listed.append(id) }
    job.undoRows = { _, rows in
      guard let record = rows.first(where: { $0.key.bytes.starts(with: "rq/".utf8) }) else { return [] }
      listed.append(try #require(Identifier(String(decoding: record.key.bytes.dropFirst(3), as: UTF8.self))))
      return [(record.key, "undone")]
    }
    try change(&job)

    let target = bench.newPath()
    try bench.states.createDirectory(target)
    job.files = bench.states
    let outcome = try job.run(in: target)
    return Restored(outcome: outcome, directory: target, listed: listed, asked: asked)
  }
}
