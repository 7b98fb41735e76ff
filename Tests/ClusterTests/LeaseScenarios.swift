import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Leases and locks", .serialized)
  struct Leases {
    // The steps share a cluster, because its start takes longer than they do.
    @Test("They belong to their holder, outlive their leader and a restart, and fence a holder that was paused")
    func leases() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true).onThreeNodes) { lab in
        try await lab.untilCaughtUp()
        let wales = lab.client.keyspace("wales")
        try await lab.grantEverything(to: "b/service/other")
        try await owner(lab, wales)
        try await pausedHolder(wales)
        try await turns(lab, wales)
        try await reverted(lab, wales)
        try await restarted(lab, wales)
        try await overHTTP(lab, wales)
        try await lab.does("cluster", "verify")
      }
    }

    private func owner(_ lab: LabCluster, _ wales: Keyspace) async throws {
      let files = try #require(lab.certificates).issue("b", "service/other")
      let other = try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: files))
      defer { other.close() }
      let lease = try await wales.grantLease(.seconds(60))
      try await wales.put("mine", "x", lease: lease.id)
      let theirs = other.keyspace("wales")
      #expect(
        await #expect(throws: QuartetError.self) { try await KeyLease(lease.id, of: theirs).revoke() }?.code
          == .leaseNotFound)
      #expect(try await theirs.leases().value.isEmpty)
      #expect(try await wales.get("mine").value?.lease == lease.id)
      try await lease.revoke()
      #expect(try await wales.get("mine").value == nil)
    }

    /// Simulates a paused lock holder, which neither renews its lease nor notices its expiry, by taking the lock with a
    /// plain put.
    private func pausedHolder(_ wales: Keyspace) async throws {
      let begun = Clock.now()
      let token = try await wales.put("lock", "first", lease: wales.grantLease(.seconds(2)).id).revision
      @Sendable func write(_ value: Value, behind fence: Compare) async throws -> Bool {
        try await wales.transaction(
          Transaction(compares: [fence], success: [.put(key: "guarded", value: value, wantsPrevious: false)])
        ).value.succeeded
      }
      let fence = Compare(key: "lock", relation: .equal, target: .createRevision(token))
      try await wales.holdingLock("lock") { lock in
        #expect(Clock.now() - begun >= .seconds(2) && lock.token > token)
        let (second, first) = (try await write("second", behind: lock.fence), try await write("first", behind: fence))
        #expect(second && !first)
      }
      #expect(try await wales.get(["guarded", "lock"]).value.map { $0?.value } == ["second", nil])
    }

    private func turns(_ lab: LabCluster, _ wales: Keyspace) async throws {
      try await wales.put("count", [UInt8]())
      let patient = ReadOptions(timeout: .hangLimit)
      try await withThrowingTaskGroup(of: Void.self) { group in
        for _ in 0..<6 {
          group.addTask {
            try await wales.holdingLock("turn", timeToLive: .seconds(30)) { _ in
              let before = try await wales.get("count", options: patient)
              let marks = before.value?.value?.bytes ?? []
              if marks.count == 2 { try await lab.kill(lab.someLeader(of: "wales").node) }
              try await wales.put("count", marks + [1], options: WriteOptions(timeout: .hangLimit))
            }
          }
        }
        try await group.waitForAll()
      }
      #expect(try await wales.get("count").value?.value?.bytes.count == 6)
      try lab.startAll()
      try await lab.untilCaughtUp()
    }

    private func reverted(_ lab: LabCluster, _ wales: Keyspace) async throws {
      let lease = try await wales.grantLease(.seconds(600))
      let before = try await wales.put("ended", "x", lease: lease.id).revision
      try await wales.put("plain", "x")
      let after = try await lease.revoke().revision
      try await lab.does(
        "kv", "revert", "--keyspace", "wales", "--after", "\(before)", "--through", "\(after)", "--yes")
      #expect(try await wales.get(["ended", "plain"]).value == [nil, nil])
    }

    private func restarted(_ lab: LabCluster, _ wales: Keyspace) async throws {
      let lease = try await wales.grantLease(.seconds(600))
      try await wales.put("lasting", "x", lease: lease.id)
      try await lab.kill(lab.nodes.map(\.name))
      try lab.startAll()
      try await lab.untilWriting()
      #expect(try await lease.inspect().value.keys == ["lasting"])
      try await lease.revoke()
      #expect(try await wales.get("lasting").value == nil)
    }

    private func overHTTP(_ lab: LabCluster, _ wales: Keyspace) async throws {
      let (address, person) = (lab.nodes[0].http, try #require(lab.certificates).person)
      func post(_ path: String, _ body: String) async throws -> JSONValue {
        let text = try await RawConnection.http(address, "/keyspaces/wales/v3/\(path)", body: body, as: person).text
        return try JSONValue(parsing: String(text.drop { $0 != "{" }))
      }
      let body = #"{"create_request":{"key":"aA==","prev_kv":true}}"#
      let request =
        "POST /keyspaces/wales/v3/watch HTTP/1.1\r\nhost: lab\r\ncontent-length: \(body.count)\r\n\r\n\(body)"
      let watch = try RawConnection(to: address, as: person, sending: Array(request.utf8))
      func expectEvent(_ text: String) async throws {
        _ = try await eventually("the watch gives \(text)") { watch.record.text.contains(text) ? true : nil }
      }
      try await expectEvent(#""created":true"#)
      let id = try #require(try await post("lease/grant", #"{"TTL":60}"#)["ID"]?.string)
      _ = try await post("kv/put", #"{"key":"aA==","value":"MQ==","lease":"\#(id)"}"#)
      try await expectEvent(#""lease":"\#(id)""#)
      #expect(try await post("lease/keepalive", #"{"ID":"\#(id)"}"#)["result"]?["TTL"] == "60")
      #expect(try await post("lease/timetolive", #"{"ID":"\#(id)","keys":true}"#)["keys"] == ["aA=="])
      _ = try await post("lease/revoke", #"{"ID":"\#(id)"}"#)
      try await expectEvent(#""type":"DELETE""#)
      #expect(try await post("kv/put", #"{"key":"aA==","lease":"\#(id)"}"#)["code"] == 5)
    }

    @Test("A lease in memory ends by its time, with the keys that still name it")
    func inMemory() async throws {
      let store = MemoryKeyspace("wales")
      let lease = try await store.grantLease(.seconds(10))
      for key: Key in ["a", "b"] { try await store.put(key, "leased", lease: lease.id) }
      try await store.put("b", "put again")
      store.advance(by: .seconds(9))
      try await lease.renew()
      store.advance(by: .seconds(9))
      #expect(try await lease.inspect().value.keys == ["a"])
      store.advance(by: .seconds(2))
      #expect(store.rows.map(\.key) == ["b"])
      #expect(
        await #expect(throws: QuartetError.self) { try await store.put("c", "late", lease: lease.id) }?.code
          == .leaseNotFound)
      #expect(
        await #expect(throws: QuartetError.self) { try await store.grantLease(.seconds(1)) }?.code == .invalidArgument)
    }

    @Test("A lease takes a bounded number of keys, and those that were deleted do not count")
    func bounded() async throws {
      let store = MemoryKeyspace("wales")
      let lease = try await store.grantLease(.seconds(10)).id
      for number in 0..<LeaseState.keysMax { try await store.put(Key("k\(number)"), "", lease: lease) }
      await #expect(throws: QuartetError.self) { try await store.put("more", "", lease: lease) }
      try await store.delete("k0")
      try await store.put("more", "", lease: lease)
      #expect(store.rows.count == LeaseState.keysMax)
    }

    @Test("Work that ends after its lock is told so, and a holder's own put does not keep the lock")
    func ends() async throws {
      let store = MemoryKeyspace("wales")
      let error = await #expect(throws: QuartetError.self) {
        try await store.holdingLock("lock") { _ in store.advance(by: .seconds(11)) }
      }
      #expect(error?.code == .lockLost)
      let written = await #expect(throws: QuartetError.self) {
        try await store.holdingLock("lock") { _ = try await store.put($0.key, "second phase") }
      }
      #expect(written?.code == .lockKeyWritten && store.rows.isEmpty)
    }

    @Test("A holder whose key is deleted is cancelled and told")
    func broken() async throws {
      let store = MemoryKeyspace("wales")
      let error = await #expect(throws: QuartetError.self) {
        try await store.holdingLock("lock") { lock in
          try await store.delete(lock.key)
          try await pass(.seconds(3_600))
        }
      }
      #expect(error?.code == .lockLost)
    }
  }
}
