import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Testing

extension ClusterScenarios {
  @Suite("Watches", .serialized)
  struct Watches {
    private typealias Iterator = Watch<Keyspace>.AsyncIterator
    private let prefix = KeyRange(prefix: "w/")

    // The steps share a cluster, because its start takes longer than they do.
    @Test("They give whole revisions once and in order, through the loss of leaders, and only to those who may read")
    func watches() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        try await lab.untilCaughtUp()
        let wales = lab.client.keyspace("wales")
        try await largeRevision(wales)
        try await commands(lab, wales)
        try await rights(lab, wales)
        try await lostLeaders(lab, wales)
        try await lostMajority(lab, wales)
      }
    }

    private func next(_ watch: inout Iterator, where holds: (WatchUpdate) -> Bool) async throws -> WatchUpdate {
      while true {
        let update = try #require(try await watch.next())
        if holds(update) { return update }
      }
    }

    private func largeRevision(_ wales: Keyspace) async throws {
      try await wales.put("w/before", "unseen")
      var watch = try await wales.startWatch(prefix, options: WatchOptions(wantsPrevious: true)).makeAsyncIterator()
      let start = try #require(try await watch.next())
      #expect(start.changes.isEmpty && !start.isBehind)
      let value = Value([UInt8](repeating: 7, count: 100_000))
      let puts = (0..<20).map { Operation.put(key: Key("w/big/\($0)"), value: value, wantsPrevious: false) }
      let put = try await wales.transaction(Transaction(success: puts)).revision
      var update = try await next(&watch) { !$0.changes.isEmpty }
      #expect(update.changes.map(\.item.key) == (0..<20).map { Key("w/big/\($0)") } && update.through >= put)
      #expect(update.changes.allSatisfy { $0.previous == nil && $0.item.value == value })
      let deleted = try await wales.delete(KeyRange(prefix: "w/big/")).revision
      update = try await next(&watch) { !$0.changes.isEmpty }
      #expect(update.changes.count == 20)
      #expect(
        update.changes.allSatisfy { $0.isDeletion && $0.previous?.key == $0.item.key && $0.previous?.value == value })
      let other = try await wales.put("other", "x").revision
      update = try await next(&watch) { $0.through >= other }
      #expect(update.changes.isEmpty && !update.isBehind)
      try await wales.compact(deleted)
      var late = wales.watch(prefix, after: put).makeAsyncIterator()
      #expect(await #expect(throws: QuartetError.self) { try await late.next() }?.code == .compacted)
    }

    private func commands(_ lab: LabCluster, _ wales: Keyspace) async throws {
      let before = try await wales.put("w/a", "1").revision
      let (put, deleted) = (try await wales.put("w/a", "2\n").revision, try await wales.delete("w/a").revision)
      let text = try await lab.does(
        "kv", "watch", "w/", "--prefix", "--keyspace", "wales", "--after", "\(before)", "--previous", "--limit", "1")
      #expect(text.hasPrefix("\(put)\twas\tw/a\t1\n\(put)\tput\tw/a\t2") && text.count { $0 == "\n" } == 2)
      let json = try await lab.does(
        "kv", "watch", "w/a", "--keyspace", "wales", "--after", "\(put)", "--limit", "1", "--json")
      #expect(json.contains(#""deleted":true"#) && json.contains(#""through":\#(deleted)"#))
      #expect(try await lab.quartet("kv", "watch", "w/a", "--after", "99999999").code == 64)
    }

    private func rights(_ lab: LabCluster, _ wales: Keyspace) async throws {
      let files = try #require(lab.certificates).issue("b", "service/booking")
      let booking = try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: files))
      defer { booking.close() }
      try await lab.does("grant", "health/person/operator", "administrator", "b/service/booking", "booking")
      var watch = try await booking.keyspace("wales").startWatch(KeyRange(prefix: "r/Slot/")).makeAsyncIterator()
      _ = try await watch.next()
      try await lab.does("grant", "b/service/booking", "booking", "--undo")
      try await wales.put("r/Slot/1", "secret", options: .forging)
      #expect(await #expect(throws: QuartetError.self) { try await watch.next() }?.code == .unauthorised)
    }

    private func lostLeaders(_ lab: LabCluster, _ wales: Keyspace) async throws {
      var watch = try await wales.startWatch(prefix).makeAsyncIterator()
      _ = try await watch.next()
      // Another client writes, so that the watching one must find each new leader by itself.
      let writer = try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: lab.certificates?.person))
      defer { writer.close() }
      let writing = Task {
        var revisions: [Revision] = []
        for number in 0..<600 {
          let put = try await writer.keyspace("wales").put(
            Key("w/\(number % 7)"), Array("\(number)".utf8), options: .init(timeout: .hangLimit))
          revisions.append(put.revision)
          if number == 200 { try await lab.kill(put.node) }
          if number == 400 { try lab.pause(put.node) }
        }
        return revisions
      }
      var seen: [KeyChange] = []
      while seen.count < 600 { seen += try #require(try await watch.next()).changes }
      #expect(try await seen.map(\.item.modRevision) == writing.value)
      #expect(seen.map { $0.item.value?.bytes } == (0..<600).map { Array("\($0)".utf8) })
      for node in lab.nodes where lab.isRunning(node.name) { try lab.resume(node.name) }
      try lab.startAll()
      try await lab.untilCaughtUp()
    }

    private func lostMajority(_ lab: LabCluster, _ wales: Keyspace) async throws {
      var watch = try await wales.startWatch(prefix).makeAsyncIterator()
      _ = try await watch.next()
      let leader = try await lab.someLeader(of: "wales").node
      try await lab.kill(Array(lab.nodes.map(\.name).filter { $0 != leader }.prefix(3)))
      _ = try await next(&watch) { $0.isBehind }
      try lab.startAll()
      try await lab.untilWriting()
      try await wales.put("w/again", "x")
      #expect(try await next(&watch) { !$0.changes.isEmpty }.changes.map(\.item.key) == ["w/again"])
      _ = try await next(&watch) { !$0.isBehind }
    }
  }
}
