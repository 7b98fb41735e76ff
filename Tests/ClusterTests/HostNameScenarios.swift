import Glibc
import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Host names", .serialized)
  struct HostNames {
    private static let nations = ["england", "scotland", "wales"]
    private static let curl =
      "curl -sS --fail-with-body --cacert pki/root.pem --cert pki/h/me/person.pem --key pki/h/me/person.key"

    /// Writes the settings and certificates of three nodes. Each is named after its nation, and all use the same ports.
    private func prepare(_ hosts: NamedHosts, port: Int) async throws {
      let tables = Self.nations.map { name in
        "[[node]]\nname = '\(name)'\nnation = '\(name)'\nsupplier = '\(name)'\n"
          + "client = '\(name).test:\(port)'\npeer = '\(name).test:\(port + 1)'\nhttp = '\(name).test:\(port + 2)'\n"
      }
      try LabFiles.write("data = 'data'\n" + tables.joined(), to: "\(hosts.directory)/nodes.topology")
      try await hosts.run(
        """
        $quartet cert root --cluster lab.test --out pki
        $quartet cert authority h --root pki --administrators
        $quartet cert person me --authority pki/h
        for node in \(Self.nations.joined(separator: " ")); do
          $quartet cert authority $node --root pki
          $quartet cert node $node --nation $node --authority pki/$node --address $node.test --out tls/$node
          $quartet cluster settings $node --topology nodes.topology | sed "s|/etc/quartet/tls|tls/$node|" > $node.conf
          printf '[storage]\\nreserve = 1MiB\\n' >> $node.conf
        done
        """)
    }

    private func start(_ name: String, _ hosts: NamedHosts) throws -> LabProcess {
      try hosts.start("exec $quartet node --config \(name).conf --with-parent \(getpid())", log: "\(name).log")
    }

    private func acknowledged(_ hosts: NamedHosts) -> [Substring] { hosts.text(of: "acks").split(separator: "\n") }

    private func untilMoreWrites(_ hosts: NamedHosts) async throws {
      let goal = acknowledged(hosts).count + 5
      _ = try await eventually("writes go on") { acknowledged(hosts).count >= goal ? true : nil }
    }

    @Test("A node moves to another address behind its name while writes go on")
    func moving() async throws {
      let hosts = try NamedHosts()
      defer { hosts.destroy() }
      let port = try LabCluster.freeBasePort(nodes: 1)
      try await prepare(hosts, port: port)
      var addresses = ["england.test": "127.33.0.1", "scotland.test": "127.33.0.2"]
      try hosts.setHosts(addresses)
      let nodes = try Self.nations.map { try start($0, hosts) }

      // One host name does not resolve yet. Its node must still start, and the logs and status must report the name.
      let unknown = "the host name wales.test does not resolve"
      for log in ["wales.log", "england.log"] { try await hosts.until(log, has: unknown) }
      #expect(hosts.text(of: "wales.log").prefix { $0 != "\n" }.hasSuffix("/data/wales'"))
      let person = "--tls-certificate pki/h/me/person.pem"
      _ = try await eventually("status names the cause") {
        let status = try await hosts.run("$quartet cluster status --cluster nodes.topology \(person) || true")
        return status.contains("cannot dial wales, and keeps trying: \(unknown)") ? true : nil
      }
      addresses["wales.test"] = "127.33.0.3"
      try hosts.setHosts(addresses)
      try await hosts.run(
        """
        mkdir .quartet; $quartet cluster init --topology nodes.topology \(person) --write .quartet/cluster.json \
          --backup-suppliers 0
        until $quartet cluster status; do :; done
        $quartet cluster apply nodes.topology
        until $quartet cluster transfer wales wales; do :; done
        """)

      // Write through england's HTTP gateway, whose internal client must follow wales to its new address. Four-digit
      // numbers are valid Base64 keys.
      let writer = try hosts.start(
        """
        for key in $(seq 1000 9999); do
          if \(Self.curl) https://england.test:\(port + 2)/keyspaces/wales/v3/kv/put -d '{"key":"'$key'"}'
          then echo $key >> acks; fi
        done
        """, log: "writer.log")
      try await untilMoreWrites(hosts)
      nodes[2].destroy()
      addresses["wales.test"] = "127.33.0.4"
      try hosts.setHosts(addresses)
      try await untilMoreWrites(hosts)
      _ = try start("wales", hosts)
      try await hosts.run("until $quartet cluster transfer wales wales; do :; done")
      try await untilMoreWrites(hosts)

      // From here on every write needs england and the moved node. SIGHUP must not stop either.
      nodes[0].signal(SIGHUP)
      try await hosts.until("england.log", has: "the log level is now")
      nodes[1].signal(SIGTERM)
      #expect(try await nodes[1].end() == 0)
      try await untilMoreWrites(hosts)
      writer.destroy()

      let answer = try await hosts.run(
        "\(Self.curl) https://wales.test:\(port + 2)/keyspaces/wales/v3/kv/range -w %{remote_ip} -o rows.json "
          + #"-d '{"key":"AA==","range_end":"AA==","keys_only":true}'"#)
      #expect(answer == "127.33.0.4")
      let rows = try JSONValue(parsing: Array(hosts.text(of: "rows.json").utf8))["kvs"]?.array ?? []
      #expect(Set(acknowledged(hosts).map(String.init)).isSubset(of: rows.compactMap { $0["key"]?.string }))
    }

    @Test("Without a certificate, neither a node nor a client dials a name that leads beyond loopback")
    func plaintext() async throws {
      let hosts = try NamedHosts()
      defer { hosts.destroy() }
      try await prepare(hosts, port: try LabCluster.freeBasePort(nodes: 1))
      // 0.0.0.0 is not a loopback address, yet a connection to it would not leave this machine.
      try hosts.setHosts(["england.test": "127.33.0.1", "scotland.test": "0.0.0.0", "wales.test": "0.0.0.0"])
      try await hosts.run("sed -i '/^.tls/,$d' england.conf; printf '[storage]\\nreserve = 1MiB' >> england.conf")
      _ = try start("england", hosts)
      let refusal = "only loopback addresses are allowed, and wales.test resolves to 0.0.0.0"
      try await hosts.until("england.log", has: refusal)
      #expect(try await hosts.run("$quartet cluster init --nodes wales.test:1 || true").contains(refusal))
    }
  }
}
