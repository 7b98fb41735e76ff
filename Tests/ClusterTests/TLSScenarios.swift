import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetTestSupport
import QuartetWire
import Synchronization
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Mutual TLS", .serialized)
  struct MutualTLS {
    private func withCluster(_ body: (LabCluster, LabCertificates) async throws -> Void) async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        try await lab.untilCaughtUp()
        try await body(lab, try #require(lab.certificates))
      }
    }

    // Each test's steps share a cluster, because starting one takes longer than they do. The last step leaves it
    // unusable.

    @Test("Clients with wrong or revoked certificates are refused, and only administrators steer the cluster")
    func clients() async throws {
      try await withCluster { lab, pki in
        try await lab.grantEverything(to: "a/", "b/", "health/")
        try await refusals(lab, pki)
        try await controlRows(lab, pki)
        try await replacement(lab)
        try await lostAdministrator(lab, pki)
        try await firstImport(lab)
        try await revokedCertificate(lab, pki)
      }
    }

    @Test("Writes go on through 250 reconnections, a revoked supplier, renewals and a false peer")
    func nodes() async throws {
      try await withCluster { lab, pki in
        try await lab.grantEverything(to: "a/", "b/", "health/")
        try await crowd(lab, pki)
        try await lab.untilCaughtUp()
        try await revokedAuthority(lab, pki)
        try await renewal(lab, pki)
        try await formerKey(lab, pki)
        try await expiredNode(lab, pki)
        try await peers(lab, pki)
      }
    }

    /// A client that may not connect gets no answer, both ends say why, and writes go on.
    private func refusals(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let node = lab.node("wales-1")
      var foreign = try LabCertificates(in: lab.directory + "/foreign").issue("a", "service/foreign")
      foreign.root = pki.person.root
      let cases = [
        (try pki.issue("a", "service/late", Validity(fromDay: -9, days: -1)), "service late", "expired at"),
        (try pki.issue("a", "service/early", Validity(fromDay: 2, days: 9)), "service early", "not valid before"),
        (try pki.issue("a", "service/forged", signer: "b"), "service forged", "authority is not permitted to"),
        (foreign, "service foreign", "another cluster"),
      ]
      try await lab.whileWriting {
        for (files, who, why) in cases {
          #expect(try await lab.refusal(of: files, at: node.name).contains(why))
          for (port, address) in [("peer", node.peer), ("HTTP", node.http)] {
            let end = try await RawConnection.http(address, "/livez", as: files)
            #expect(end.received.isEmpty && end.failure.contains(why), "\(port): \(end)")
          }
          for port in ["client", "peer", "HTTP"] { try await lab.logs(node.name, port, who, why) }
        }
        #expect(try await lab.refusal(of: nil, at: node.name).contains("requires TLS"))
        try await lab.logs(node.name, "does not speak TLS")
        for (port, address) in [("client", node.client), ("peer", node.peer), ("HTTP", node.http)] {
          _ = try await RawConnection(to: address, as: nil, sending: [22, 3, 1, 1, 0, 1], hangsUp: true).end()
          try await lab.logs(node.name, port, "broke off the handshake")
        }
        let checked = try await lab.quartet("cert", "check", node.client, "--tls-certificate", cases[0].0.certificate)
        #expect(checked.code == 1 && checked.text.contains("expired at"), "\(checked.text)\(checked.errors)")
        #expect(try await lab.quartet("cert", "check", node.client).code == 0)
      }
    }

    /// A peer must present the certificate of the member that it claims to be, on incoming and outgoing connections.
    private func peers(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let node = lab.node("england-1")
      #expect(try await RawConnection(to: node.peer, as: pki.person).end().failure.contains("holder's kind"))
      try await lab.logs(node.name, "person operator", "not to a node")

      let status = try await lab.awaitStatus("wales-1")
      let hello = PeerHello(
        versions: Versions.protocolRange, featureLevel: Versions.featureLevel, cluster: status.cluster, epoch: 1,
        node: try #require(NodeID("wales-1")), store: status.store, bootCount: 9, nonce: .random(),
        electionMin: .milliseconds(300), callee: try #require(NodeID(node.name)), logs: [])
      var writer = ByteWriter()
      writer.raw(ConnectionPreamble(role: .peer).encoded)
      QuartetWire.Frame.append(PeerFrame.hello(hello), to: &writer)
      let end = try await RawConnection(to: node.peer, as: pki.files("scotland-1"), sending: writer.bytes).end()
      #expect(end.received.isEmpty)
      try await lab.logs(node.name, "node scotland-1", "claims to be wales-1")

      // Supplier C runs the node of supplier B, with its data and a valid certificate of C's own.
      try await lab.stop("wales-1")
      try pki.issue("c", "node/wales/wales-1")
      try lab.start("wales-1")
      #expect(try await lab.end(of: "wales-1") == 65)
      let own = "name = \"wales-1\"\nnation = \"wales\"\nsupplier = "
      let settings = LabFiles.text(of: lab.settings("wales-1")).replacing(own + "\"B\"", with: own + "\"C\"")
      try LabFiles.write(settings, to: lab.settings("wales-1"))
      try lab.start("wales-1")
      try await lab.whileWriting {
        for direction in ["connection from", "link to"] {
          try await lab.logs(node.name, direction, "(wales, supplier c), not to node wales-1 (wales, supplier b)")
          try await lab.logs("wales-1", direction, "holder's kind, name, nation or supplier")
        }
      }
      let peer = try await eventually("the status") {
        await lab.status(node.name)?.peers.first { $0.node == "wales-1" }
      }
      #expect(!peer.isConnected && peer.refusal.contains("supplier c"), "\(peer)")
    }

    /// Only an administrator may write cluster metadata or bootstrap a cluster.
    private func controlRows(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let put = Operation.put(key: "c/note", value: "x", wantsPrevious: false)
      let writes = [
        Transaction(success: [put]), Transaction(success: [], failure: [put]),
        Transaction(success: [.delete(.all, wantsPrevious: false)]),
        Transaction(success: [.delete(KeyRange(start: "b", end: "c/z"), wantsPrevious: false)]),
      ]
      let revision = try await lab.client.keyspace("system").put("c/note", "kept").revision
      let genesis = try Genesis(decoding: try await lab.client.identity(at: lab.nodes[0].client).genesis)
      let others = [("a", "service/booking"), ("a", "person/engineer"), ("health", "service/reports")]
      for files in try others.map({ try pki.issue($0, $1) }) + [pki.files("wales-1")] {
        let client = try QuartetClient(clusterFile: lab.clusterFile, options: .init(tls: files))
        defer { client.close() }
        let system = client.keyspace("system")
        for write in writes {
          let error = await #expect(throws: QuartetError.self) { try await system.transaction(write) }
          #expect(error?.code == .unauthorised && error?.outcome == .notApplied)
        }
        let compaction = await #expect(throws: QuartetError.self) { try await system.compact(revision) }
        let founding = await #expect(throws: QuartetError.self) {
          try await client.send(genesis, to: lab.nodes[0].client)
        }
        #expect(compaction?.code == .unauthorised && founding?.code == .unauthorised)
        let body = #"{"key":"\#(Base64.encode(Array("c/note".utf8)))"}"#
        let answer = try await RawConnection.http(
          lab.nodes[1].http, "/keyspaces/system/v3/kv/put", body: body, as: files)
        #expect(answer.text.hasPrefix("HTTP/1.1 403") && answer.text.contains("person"), "\(answer.text)")

        guard files != pki.files("wales-1") else { continue }
        _ = try await system.put("c0", "beside")
        _ = try await system.delete(KeyRange(start: "b", end: "c/"))
        _ = try await client.keyspace("wales").put("c/note", "elsewhere")
        #expect(try await system.get("c/note").value?.value == "kept")
      }
    }

    /// An administrator replaces a node, and the blank node joins the cluster over TLS.
    private func replacement(_ lab: LabCluster) async throws {
      try await lab.kill("scotland-1")
      try LabFiles.remove(lab.data("scotland-1"))
      try lab.start("scotland-1")
      _ = try await eventually("the blank node answers") { await lab.status("scotland-1") }
      let replaced = try await lab.quartet("cluster", "replace", "scotland-1")
      try #require(replaced.code == 0, "\(replaced.text)\(replaced.errors)")
      try await lab.untilCaughtUp()
    }

    /// A certificate whose file is lost can be revoked by the hash in a node's log.
    private func lostAdministrator(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let (lost, node) = (try pki.issue("health", "person/lost"), lab.node("england-1"))
      #expect(try await lab.quartet("cert", "check", node.client, "--tls-certificate", lost.certificate).code == 0)
      let line = lab.log(node.name).split(separator: "\n").first { $0.contains("administrator connects: person lost") }
      let hash = String(try #require(line).suffix(64))
      #expect(try await lab.quartet("cert", "revoke", hash, "--reason", "lost").code == 0)
      _ = try await eventually("the lost certificate is refused") {
        let checked = try await lab.quartet("cert", "check", node.client, "--tls-certificate", lost.certificate)
        return checked.text.contains("revoked") ? true : nil
      }
    }

    /// An import without index keys warns before it binds the keyspace to the public development keys.
    private func firstImport(_ lab: LabCluster) async throws {
      let (patients, cluster) = (lab.directory + "/patient.ndjson", lab.directory + "/real.json")
      try LabFiles.write(#"{"resourceType":"Patient","id":"p"}"#, to: patients)
      // Remove the process ids, which mark a `quartet dev` cluster and so suppress the warning.
      try LabFiles.write(LabFiles.text(of: lab.clusterFile).replacing("\"pid\"", with: "\"x\""), to: cluster)
      for (nation, file) in [("wales", cluster), ("scotland", lab.clusterFile)] {
        let done = try await lab.quartet(
          "fhir", "import", patients, "--nation", nation, "--source", "gp-\(nation)", "--cluster", file)
        #expect(done.code == 0 && done.errors.contains("development index keys") == (file == cluster), "\(done.errors)")
      }
    }

    /// A revoked certificate loses its connections and is refused everywhere, also after a restart.
    private func revokedCertificate(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let stolen = try pki.issue("a", "service/stolen")
      try await lab.kill("wales-1")
      let running = lab.nodes.filter { $0.name != "wales-1" }
      let open = try running.flatMap { [$0.client, $0.http] }.map { try RawConnection(to: $0, as: stolen) }
      for node in running {
        #expect(try await RawConnection.http(node.http, "/version", as: stolen).text.hasPrefix("HTTP/1.1 200"))
      }
      #expect(open.allSatisfy { !$0.record.isClosed })
      let revoked = try await lab.quartet(
        "cert", "revoke", stolen.certificate, "--reason", "a laptop was lost\n\u{1B}c")
      try #require(revoked.code == 0, "\(revoked.errors)")
      let begun = Clock.now()
      for connection in open { _ = try await connection.end() }
      Lab.report("from a revocation until all its connections are closed", [Clock.now() - begun])
      for node in running {
        #expect(try await lab.refusal(of: stolen, at: node.name).contains("revoked"))
        try await lab.logs(node.name, "service stolen", "is revoked")
      }
      #expect(try await lab.quartet("cert", "revoked").text.contains(#"a laptop was lost\n\x1bc"#))

      // This node was down during the revocation. It must not serve the revoked certificate while it catches up.
      try lab.start("wales-1")
      _ = try await eventually("wales-1 refuses it", every: .milliseconds(1)) { () -> Bool? in
        let end = try await RawConnection.http(
          lab.node("wales-1").http, "/keyspaces/england/v3/kv/range", body: #"{"key":"eA=="}"#, as: stolen)
        #expect(!end.text.hasPrefix("HTTP/1.1 200"))
        return end.failure.contains("revoked") ? true : nil
      }

      // Start this node alone, so that it must know the revocation from its own disk.
      try await lab.stop("england-1")
      try await lab.kill(lab.nodes.dropFirst().map(\.name))
      try lab.start("england-1")
      #expect(try await lab.refusal(of: stolen, at: "england-1").contains("revoked"))
    }

    /// A supplier's CA can be revoked and reinstated. Revoking the caller's own CA, or the CAs of a majority, is
    /// refused, also if two concurrent revocations make up that majority.
    private func revokedAuthority(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      func revoke(_ name: String, _ more: String...) async throws -> LabCluster.CommandResult {
        try await lab.quartet(words: ["cert", "revoke", pki.files(name).certificate, "--reason", "a drill"] + more)
      }
      // Another administrator's revocation of supplier C passes its check now, and is written only after B's.
      let editor = try await ControlEditor(lab.client)
      let keyOfC: Digest = try Certificate.all(in: pki.files("c").certificate)[0].keyHash
      let check = RevocationCheck(Revocations(keys: [keyOfC]), kind: nil, caller: try TLSCredentials(pki.person))
      let verdict = try await check.checkQuorumRemains(
        in: ClusterFile(nodes: []), revoked: editor.rows.revocations, lab.client)
      try await lab.whileWriting {
        let done = try await revoke("b", "--json")
        try #require(done.code == 0, "\(done.errors)")
        #expect(try JSONValue(parsing: done.output)["nodes_out"] == ["scotland-1", "wales-1"])
        for name in ["england-1", "england-2", "northern-ireland-1"] {
          _ = try await eventually("\(name) has no link to supplier B") {
            await lab.status(name)?.peers.filter { !$0.isConnected }.map(\.node).sorted() == [
              "scotland-1", "wales-1",
            ]
              ? true : nil
          }
          try await lab.logs(name, "the authority of node wales-1", "is revoked")
        }
        try await lab.logs("wales-1", "the other side refuses", "revoked")
        try await lab.kill("wales-1")
        try lab.start("wales-1")
        _ = try await eventually("wales-1 does not take the refusals for silence") {
          await lab.status("wales-1")?.notServing.contains("cannot rejoin while it is refused by england-1") == true
            ? true : nil
        }
        #expect(try await lab.refusal(of: pki.issue("b", "person/new"), at: "england-1").contains("revoked"))
      }
      for (name, code) in [("operator", "ownCertificate"), ("health", "ownCertificate"), ("c", "noMajority")] {
        let refused = try await revoke(name)
        #expect(refused.code == 2 && refused.errors.contains(code), "\(name): \(refused.errors)")
      }
      let late: ControlRows.Change = .revoked(keyOfC, RevokedRow(name: "c", by: "", at: "", reason: "a drill"))
      let code: String = try await eventually("the late revocation has an outcome") { () -> String? in
        do {
          _ = try await editor.write([late] + verdict.conditions)
          return "applied"
        } catch {
          return (error as? OperatingError)?.code
        }
      }
      try #require(code == "conflict")
      #expect(try await lab.quartet("cert", "revoke", pki.files("b").certificate, "--undo").code == 0)
      try await lab.untilCaughtUp()
    }

    /// Certificates can be renewed under load. A node rejects an invalid one, and warns before its own expires.
    private func renewal(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      func warns(_ words: String) async throws {
        _ = try await eventually("a warning with '\(words)'") {
          await lab.status("wales-1")?.detail.warnings.first { $0.contains(words) }
        }
      }
      try await lab.whileWriting {
        let validity = Validity(fromDay: -70, days: 20)
        for node in lab.nodes { try pki.issue(node.supplier, "node/\(node.nation)/\(node.name)", validity) }
        for node in lab.nodes {
          let hash = try Certificate.all(in: pki.files(node.name).certificate)[0].keyHash
          for address in [node.client, node.peer, node.http] {
            _ = try await eventually("\(address) shows the new key", every: .milliseconds(100)) {
              try await RawConnection(to: address, as: pki.person, hangsUp: true).end().node?.keyHash == hash
                ? true : nil
            }
          }
        }
        try await warns("expires in 19 days")
        try pki.issue("b", "node/wales/wales-1", Validity(fromDay: -9, days: -1))
        try await warns("expired at")
        let metrics = try await RawConnection.http(lab.node("wales-1").http, "/metrics", as: pki.person).text
        #expect(metrics.contains("certificate_expiry_timestamp_seconds \(validity.until.milliseconds / 1_000)\n"))
      }
    }

    /// The list of revocations distinguishes a name that is back in use with a new key from one that is still locked
    /// out.
    private func formerKey(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let former = try LabCertificates(in: lab.directory + "/former").files("b").certificate
      for file in [former, try pki.issue("b", "service/gone").certificate] {
        #expect(try await lab.quartet("cert", "revoke", file, "--reason", "ransomware").code == 0)
      }
      let listed = try await eventually("both nodes of supplier b answer in time") {
        let text = try await lab.quartet("cert", "revoked").text
        return text.contains("in use at scotland-1, wales-1") ? text : nil
      }
      #expect(listed.split(separator: "\n").filter { $0.contains("former") } == ["a former key of spiffe://b.lab.test"])
    }

    /// A node with an expired certificate is not ready, until the certificate is renewed.
    private func expiredNode(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      guard (try? LabFiles.run("curl", "--version")) != nil else {
        throw Missing("curl", remedy: "apt-get install curl")
      }
      func untilReadiness(has words: String) async throws {
        let output = lab.directory + "/readyz"
        _ = try await eventually("/readyz says '\(words)'", every: .milliseconds(100)) {
          // Like most readiness probes, `curl -k` does not verify the certificate.
          let curl = ["curl", "-sk", "-w", "%{http_code}", "https://\(lab.node("wales-1").http)/readyz"]
          _ = try await LabProcess(curl, output: output, errors: output).end()
          return LabFiles.text(of: output).contains(words) ? true : nil
        }
      }
      // The previous step left an expired certificate on disk. Restart the node, because a running node does not load
      // it.
      try await lab.stop("wales-1")
      try lab.start("wales-1")
      try await untilReadiness(has: "no new client can connect: the certificate of node wales-1")
      try pki.issue("b", "node/wales/wales-1")
      try await untilReadiness(has: "ok\n200")
    }

    /// 250 clients reconnect to a node at once; all are served, and writes go on.
    private func crowd(_ lab: LabCluster, _ pki: LabCertificates) async throws {
      let node = lab.node("england-1")
      let credentials = try TLSCredentials(try pki.issue("a", "service/desk"))
      try await lab.whileWriting {
        try await lab.kill(node.name)
        try lab.start(node.name)
        #expect(try await onThread { try GreetingCrowd(of: 250, at: node.client, as: credentials).run() } == 250)
      }
    }

    @Test("'quartet dev --tls' serves commands, the library and curl; without a certificate only probes")
    func dev() async throws {
      let dev = try await DevProcess.start("--tls", "--encounters", "0")
      defer { dev.destroy() }
      #expect(try await dev.run("kv", "put", "greeting", "hello", "--keyspace", "wales").code == 0)
      let client = try QuartetClient(clusterFile: dev.clusterFile)
      defer { client.close() }
      #expect(try await client.keyspace("wales").get("greeting").value?.value == "hello")

      try await expectKeysAreNeverGuessed(on: dev, client)

      guard (try? LabFiles.run("curl", "--version")) != nil else {
        throw Missing("curl", remedy: "apt-get install curl")
      }
      func shell(_ line: String) async throws -> String {
        let output = "\(dev.directory)/\(Identifier.random()).out"
        _ = try await LabProcess(["sh", "-c", line], output: output, errors: output).end()
        return LabFiles.text(of: output)
      }
      let printed = try #require(dev.output.split(separator: "\n").first { $0.contains("curl") })
      #expect(try await shell("\(printed) --retry 9").contains("revision"))
      let anonymous =
        "curl -s --retry 9 -w %{http_code} --cacert \(dev.directory)/data/tls/root.pem https://\(dev.nodes[0].http)"
      for (path, status) in [("/livez", "200"), ("/readyz", "200"), ("/metrics", "403"), ("/keyspaces", "403")] {
        #expect(try await shell(anonymous + path).hasSuffix(status), "\(path)")
      }
    }

    /// Only dev's own cluster file names the development keys. Every other caller must ask for them.
    private func expectKeysAreNeverGuessed(on dev: DevProcess, _ client: QuartetClient) async throws {
      let opening = ["encounter", "open", "--service", "england/X26"]
      #expect(try await dev.run(words: opening).code == 0)
      let certificate = try #require(
        try JSONValue(parsing: LabFiles.bytes(of: dev.clusterFile))["tls"]?["certificate"]?.string)
      let byAddress = ["--cluster", dev.nodes[0].client, "--tls-certificate", certificate]
      for command in [opening, ["fhir", "export"]] {
        let refused = try await dev.run(words: command + byAddress)
        #expect(refused.code == 64 && refused.errors.contains("--index-keys development"))
        #expect(try await dev.run(words: command + byAddress + ["--index-keys", "development"]).code == 0)
      }

      let service = EncounterLab.services[0]
      _ = try await EncounterStore(client, secrets: .development).openCall(at: service)
      let direct = await #expect(throws: EncounterError.self) { try await EncounterStore(client).openCall(at: service) }
      let wrapped = await #expect(throws: EncounterError.self) {
        let store = EncounterStore { WrappedKeyspace(store: client.keyspace("\($0)")) }
        return try await store.clusterTime(of: .england)
      }
      #expect(direct?.code == .wrongIndexKeys && wrapped?.code == .wrongIndexKeys)
    }
  }
}

extension LabCluster {
  /// Waits for a line of a node's log that has all of `parts`.
  fileprivate func logs(_ name: String, _ parts: String...) async throws {
    _ = try await eventually("\(name) logs \(parts)") {
      log(name).split(separator: "\n").first { line in parts.allSatisfy { line.contains($0) } }
    }
  }

  /// Returns the client library's error message when the node refuses these credentials.
  fileprivate func refusal(of files: TLSFiles?, at name: String) async throws -> String {
    let client = try QuartetClient(nodes: [node(name).client], options: .init(timeout: .hangLimit, tls: files))
    defer { client.close() }
    let error = await #expect(throws: QuartetError.self) { try await client.status(at: node(name).client) }
    #expect(error?.code == .unauthorised)
    return error?.message ?? ""
  }

  /// Writes to every keyspace during `body`, and once after it. No write may fail.
  fileprivate func whileWriting(_ body: () async throws -> Void) async throws {
    let isOver = Atomic(false)
    let writer = Task {
      while true {
        let isLast = isOver.load(ordering: .relaxed)
        for name in Self.keyspaces {
          _ = try await client.keyspace(name).put("load", "x", options: WriteOptions(timeout: .hangLimit))
        }
        if isLast { return }
      }
    }
    defer { writer.cancel() }
    try await body()
    isOver.store(true, ordering: .relaxed)
    try await writer.value
  }
}

/// An application's own wrapper, which hides from the encounters library that its client uses TLS.
private struct WrappedKeyspace: KeyValueStore {
  let store: Keyspace

  var name: String { store.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try await store.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions) async throws(QuartetError)
    -> StaleReply<ReadResult.Value>
  {
    try await store.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await store.write(command, options: options)
  }
}
