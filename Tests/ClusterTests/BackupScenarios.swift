import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTopology
import QuartetWire
import Synchronization
import Testing

@testable import QuartetServerSupport

/// A thread-safe list in which a background task collects its results.
final class Collected<Item: Sendable>: Sendable {
  private let items = Mutex<[Item]>([])
  var all: [Item] { items.withLock { $0 } }
  func add(_ item: Item) { items.withLock { $0.append(item) } }
}

extension LabCluster.Options {
  /// Creates `directory`/backups and a backup key, and returns options with which every node writes its backups there.
  static func backingUp(to directory: String) throws -> LabCluster.Options {
    let pair = try EncryptionRecipients.makePair()
    try LabFiles.run("mkdir", "\(directory)/backups")
    try LabFiles.write(pair.certificate.pem, to: "\(directory)/backup.pem")
    try LabFiles.write(pair.key.pem, to: "\(directory)/backup.key")
    chmod("\(directory)/backup.key", 0o600)
    return LabCluster.Options(settings: [
      "backup.directory": "\"\(directory)/backups\"", "backup.certificate": "\"\(directory)/backup.pem\"",
      "backup.interval": Lab.isLong ? "10s" : "500ms",
    ])
  }
}

extension LabCluster {
  /// Destroys all nodes, and bootstraps a new cluster from the restored files. Returns a client of the new cluster.
  func refound(on restored: String, holders: Int) async throws -> QuartetClient {
    try await kill(nodes.map(\.name).filter(isRunning))
    for (place, node) in nodes.enumerated() {
      try LabFiles.remove(data(node.name))
      if place < holders { try LabFiles.copy(restored, to: data(node.name)) }
    }
    try startAll()
    let words = ["cluster", "init", "--nodes", nodes.map(\.client).joined(separator: ",")]
    let all = words + (certificates.map { ["--tls-certificate", $0.person.certificate] } ?? [])
    let plain = try await quartet(words: all)
    #expect(plain.code == 2 && plain.errors.contains("Give --restored"), "\(plain.errors)")
    for _ in 0..<2 {
      let result = try await quartet(words: all + ["--restored"])
      guard result.code == 0 else { throw LabFailure(result.errors) }
    }
    _ = try await eventually("all nodes have the restored states", every: .milliseconds(300)) {
      try await self.quartet("cluster", "verify").code == 0 ? true : nil
    }
    return try QuartetClient(nodes: nodes.map(\.client), options: .init(tls: certificates?.person))
  }
}

extension ClusterScenarios {
  @Suite("Backups are written and restored", .serialized)
  struct Backups {
    private struct Sent: Sendable {
      let work: AllocateUnit
      let request: Request
      let revision: Revision
      let acknowledged: WallTime
    }

    /// Opens a call, and dispatches an ambulance to it.
    private func dispatch(_ store: EncounterStore<Keyspace>, unit number: Int) async throws -> Sent? {
      let call = try await store.openCall(at: EncounterLab.services[0])
      let priority = try #require(Priority(.england, "C2"))
      let asked = try await store.settle(
        RequestAmbulance(for: call, from: EncounterLab.ambulance, priority, at: R4.Location("here")))
      let task = try #require(asked.result.task)
      let lease = try await store.settle(ClaimTask(task, holder: "desk")).result.lease
      let (work, request) = (
        AllocateUnit(EncounterLab.unit("U\(number)"), to: task, lease: lease), EncounterLab.request()
      )
      guard let revision = try await store.settle(work, as: request).revision else { return nil }
      return Sent(work: work, request: request, revision: revision, acknowledged: Clock.wall())
    }

    /// Waits until the periodic backup has reached a revision, without a command that asks for it.
    private func awaitBackup(through revision: Revision, _ lab: LabCluster) async throws {
      _ = try await eventually("the backup reaches revision \(revision)", every: .milliseconds(200)) {
        await lab.status("england-1")?.facts.backup?["england"].flatMap { $0.revision >= revision ? true : nil }
      }
    }

    @Test("All nodes are destroyed under load, and restored to three moments")
    func threeMoments() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      var options = try LabCluster.Options.backingUp(to: place)
      options.usesTLS = true
      options.settings["backup.interval"] = nil
      try await LabCluster.with(options) { lab in
        // GUARANTEES.md states the RPO for the default interval.
        let settings = try NodeConfiguration(parsing: LabFiles.text(of: lab.settings("england-1")))
        #expect(settings.backup?.interval == .seconds(10))
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        try await lab.does("grant", "health/person/operator", "administrator")
        for name in ["a/service/calls", "b/service/booking", "c/service/left"] {
          try await lab.does("grant", name, "records")
        }
        let sent = Collected<Sent>()
        let store = EncounterStore(lab.client, secrets: .development)
        let desk = BackgroundLoad { number in
          if let one = try await dispatch(store, unit: number) { sent.add(one) }
        }
        defer { desk.cancel() }
        func moment() async throws -> WallTime {
          // Half of the grant is left for the time after the moment.
          let more = Lab.isLong ? 300 : 5
          let count = sent.all.count + more
          desk.grant(2 * more)
          _ = try await eventually("more units are sent") {
            sent.all.count >= count ? true : nil
          }
          // Wait until cluster time has passed `time`, so that later writes get a later timestamp. Timestamps are whole
          // milliseconds.
          let time = Clock.wall()
          return try await eventually("the cluster's time passes the moment") {
            let told = try await lab.client.keyspace("system").put("tick", "x").origin.clusterTime
            return told.flatMap { $0.milliseconds > time.milliseconds + 10 ? time : nil }
          }
        }
        func put(_ id: UInt64, _ client: QuartetClient) async throws(QuartetError) -> Revision {
          let options = WriteOptions(request: Identifier(high: 1, low: id), keepFor: .seconds(3_600))
          return try await client.keyspace("system").put(Key("plain/\(id)"), "x", options: options).revision
        }
        let early = try await put(1, lab.client)
        let first = try await moment()
        _ = try await put(2, lab.client)
        try await lab.does("cert", "revoke", "b/service/booking", "--reason", "stolen")
        try await lab.does("grant", "c/service/left", "records", "--undo")
        let second = try await moment()
        try await lab.does("backup", "create")
        #expect(try await lab.does("cluster", "status").contains("Backups: england-1 is "))
        _ = try await moment()
        let backedUp = try #require(sent.all.last).revision
        try await awaitBackup(through: backedUp, lab)
        _ = try await moment()
        desk.cancel()
        try await lab.kill(lab.nodes.map(\.name))
        let all = sent.all
        let sources = ["restore", place + "/backups", "--key", place + "/backup.key", "--json", "--into"]
        var reports: [JSONValue] = []
        for (number, time) in [first, second, nil].enumerated() {
          let point = time.map { ["--time", UTCText.time(milliseconds: $0.milliseconds, showsFraction: true)] } ?? []
          let result = try await lab.quartet(words: sources + ["\(place)/\(number)"] + point)
          try #require(result.code == 0, "\(result.errors)")
          reports.append(try JSONValue(parsing: result.output))
        }
        for (number, time) in [first, second, nil].enumerated() where Lab.isLong || number != 1 {
          let client = try await lab.refound(on: "\(place)/\(number)", holders: number == 0 ? 3 : 5)
          defer { client.close() }
          try await lab.does("encounters", "check")
          let england = reports[number]["keyspaces"]?[0]
          let (point, known) = (
            Revision(england?["revision"]?.uint64 ?? 0), Revision(england?["known_through"]?.uint64 ?? 0)
          )
          if let time {
            #expect(all.allSatisfy { $0.revision <= point || $0.acknowledged.milliseconds >= time.milliseconds })
          } else {
            #expect(point >= backedUp)
          }
          try await repeatRequests(
            all.filter { $0.revision <= known }, point, client, LabFiles.text(of: "\(place)/\(number)/undone.csv"))
          #expect(try await put(1, client) == early)
          if number == 0 {
            let error = await #expect(throws: QuartetError.self) { try await put(2, client) }
            #expect(error?.code == .undone && error?.outcome == .notApplied)
            #expect(try await client.keyspace("system").get("plain/2").value == nil)
            for (supplier, name, mayRead) in [("a", "calls", true), ("b", "booking", false), ("c", "left", false)] {
              let files = try pki.issue(supplier, "service/\(name)")
              let result = try await lab.quartet(
                "kv", "get", "none", "--tls-certificate", files.certificate, "--timeout", "2s")
              #expect((result.code == 1) == mayRead, "\(name): \(result.errors)")
            }
            try await replaceRecords(lab, as: try pki.issue("a", "service/calls"))
            try await livesOn(lab, place)
          }
        }
      }
    }

    /// Checks that a service may overwrite the record of a request that the restore undid, as cancelling a hand-over
    /// does, but no other request record.
    private func replaceRecords(_ lab: LabCluster, as files: TLSFiles) async throws {
      let service = try QuartetClient(nodes: lab.nodes.map(\.client), options: .init(tls: files))
      defer { service.close() }
      let england = service.keyspace("england")
      var records: [KeyValue] = []
      for try await page in england.pages(RangeQuery(range: KeyRange(prefix: "rq/"))) { records += page.value.items }
      func replace(_ record: KeyValue?) async throws {
        let row = try #require(record)
        let compare = Compare(key: row.key, relation: .equal, target: .modRevision(row.modRevision))
        let put = Operation.put(key: row.key, value: try #require(row.value), wantsPrevious: false)
        let rewrite = Transaction(compares: [compare], success: [put])
        #expect(try await england.transaction(rewrite, options: .forging).value.succeeded)
      }
      try await replace(records.first { $0.modRevision.rawValue > 1 << 32 })
      let kept = records.first { $0.modRevision.rawValue < 1 << 32 }
      let error = await #expect(throws: QuartetError.self) { try await replace(kept) }
      #expect(error?.code == .unauthorised)
    }

    private func repeatRequests(_ sent: [Sent], _ point: Revision, _ client: QuartetClient, _ list: String) async throws
    {
      let (store, england) = (EncounterStore(client, secrets: .development), client.keyspace("england"))
      let units = try await england.range(RangeQuery(range: KeyRange(prefix: "u/"))).value
      for one in sent {
        if one.revision <= point {
          #expect(try await store.settle(one.work, as: one.request).isRepeat)
        } else {
          let error = await #expect(throws: EncounterError.self) { try await store.settle(one.work, as: one.request) }
          #expect(error?.code == .undone && list.contains("unit,england,\(one.revision),"))
        }
      }
      #expect(try await england.range(RangeQuery(range: KeyRange(prefix: "u/"))).value == units && !units.items.isEmpty)
      let error = await #expect(throws: QuartetError.self) {
        try await england.asOf(Revision(point.rawValue + 1)).get("x")
      }
      #expect(try await england.put("app/none", "").revision.rawValue > 1 << 32 && error?.code == .compacted)
      try await england.delete(KeyRange(only: "app/none"))
    }

    /// Checks that a restored cluster can replace a node, restart, and be restored again.
    private func livesOn(_ lab: LabCluster, _ place: String) async throws {
      try await lab.kill("england-2")
      try LabFiles.remove(lab.data("england-2"))
      try lab.start("england-2")
      try await lab.untilWriting()
      try await lab.does("cluster", "replace", "england-2")
      try await lab.kill(lab.nodes.map(\.name))
      try lab.startAll()
      _ = try await eventually("a backup of all") {
        try await lab.quartet("backup", "create").code == 0 ? true : nil
      }
      try await lab.does("cluster", "verify")
      try await lab.refuses(
        "restore", place + "/backups", "--key", place + "/backup.key", "--into", place + "/x",
        saying: "several clusters")
      // Verify only the new cluster's backups. The old cluster was killed, so its last backup file may be incomplete.
      let cluster = try await lab.awaitStatus("england-1").cluster.hex
      let verdict = try await lab.does(
        "backup", "verify", "\(place)/backups/\(cluster)", "--key", place + "/backup.key")
      #expect(verdict.contains("The test restore recovered"))
    }

    @Test("Storage that is away or hangs disturbs no node, and compaction by rule waits for it")
    func troubles() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      var options = try LabCluster.Options.backingUp(to: place)
      options.settings["retention.history"] = "1s"
      options.settings["backup.interval"] = "200ms"
      try await LabCluster.with(options.onThreeNodes) { lab in
        let (wales, repository) = (lab.client.keyspace("wales"), place + "/backups")
        func compacted(through revision: Revision) async throws -> UInt64 {
          try await eventually("compaction by rule") {
            await lab.status("wales-1")?.groups.first { $0.keyspace == "wales" && $0.compacted >= revision.rawValue }?
              .compacted
          }
        }
        _ = try await compacted(through: try await wales.put("k", "1").revision)
        let saved = try await wales.put("k", "2").revision
        try await lab.does("backup", "create")
        try LabFiles.run("mv", repository, repository + ".away")
        try await wales.delete(KeyRange(only: "k"))
        #expect(try await compacted(through: saved) == saved.rawValue)
        _ = try await eventually("status warns") {
          try await lab.does("cluster", "status").contains("is missing: mount") ? true : nil
        }
        #expect(try await lab.quartet("backup", "create", "--timeout", "1s").code == 4)
        #expect(try await compacted(through: saved) == saved.rawValue)
        try await wales.compact(try await wales.put("other", "3").revision)
        try LabFiles.run("mv", repository + ".away", repository)
        try await lab.does("backup", "create")
        #expect(!lab.nodes.contains { lab.log($0.name).contains(" ends: ") })
        try await lab.does("backup", "verify", repository, "--key", place + "/backup.key")
        try await lab.does("backup", "create", "--base")
        try await lab.does("backup", "create", "--base")
        try await lab.does("backup", "verify", repository, "--key", place + "/backup.key")
        let pruned = try await lab.quartet("backup", "prune", repository, "--keep", "1ms")
        #expect(pruned.code == 0 && pruned.text.contains("Removed ") && !pruned.text.contains("Removed 0"))
        #expect(pruned.text.contains("The cut-off is 2") && pruned.errors.contains("is less than a day"))
        try await lab.does("backup", "verify", repository, "--key", place + "/backup.key")
        // Opening a pipe without a writer blocks, as a call to a dead file server does.
        try LabFiles.run("sh", "-c", "cd \(place) && mkfifo pipe && mv pipe backup.pem")
        try await wales.put("k", "4")
        #expect(
          try await lab.quartet("backup", "create", "--timeout", "1s").errors.contains("storage is not responding"))
        try await lab.put(200, in: "wales") { (Key("more/\($0)"), [1]) }
        #expect(try await lab.stop("wales-1") == 0)
      }
    }

    @Test("'quartet dev' writes backups and starts from them, and a restore that fails leaves nothing")
    func dev() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      let old = try await DevProcess.start("--encounters", "20", "--backup", place + "/backups")
      defer { old.destroy() }
      #expect(try await old.run("kv", "put", "last", "word", "--keyspace", "system").code == 0)
      #expect(try await old.run("backup", "create").code == 0)
      #expect(try await old.run("dev", "stop").code == 0)
      let key = old.directory + "/data/backup.key"
      #expect(try await old.run("restore", place + "/backups", "--key", key, "--into", place + "/a").code == 0)
      #expect(try await old.run("restore", place + "/backups", "--key", key, "--into", place + "/a").code == 2)
      try LabFiles.run("sh", "-c", "rm \(place)/backups/*/wales/*/*/0000000.*")
      let broken = try await old.run("restore", place + "/backups", "--key", key, "--into", place + "/b")
      #expect(broken.code == 65 && LabFiles.names(in: place) == ["a", "backups"], "\(broken.errors)")
      #expect(try await old.run("backup", "verify", place + "/backups").code == 1)
      let new = try await DevProcess.start("--restored", place + "/a")
      defer { new.destroy() }
      #expect(try await new.run("kv", "get", "last", "--keyspace", "system").text == "word")
      #expect(try await new.run("encounters", "check").code == 0)
    }
  }
}
