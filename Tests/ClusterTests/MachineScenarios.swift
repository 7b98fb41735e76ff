import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import QuartetTopology
import Testing

@testable import QuartetServerSupport

@Suite("The set-up in MACHINES.md")
struct SetUpLengthTests {
  @Test("A dispatcher can work after at most five commands")
  func commands() throws {
    let page = LabFiles.text(of: Lab.package + "/cluster/MACHINES.md")
    let setUp = try #require(page.firstMatch(of: /(?s)## Before you begin\n.*## Sign in a dispatcher\n.*?\n##/))
    let blocks = setUp.output.matches(of: /(?s)```\w*\n(.*?)```/).map { String($0.1) }
    let commands = blocks.flatMap { $0.replacing(/(?s)<<END\n.*?\nEND/, with: "").split(separator: "\n") }
    #expect(commands.contains { $0.hasPrefix("quartet token create") })
    #expect(commands.count <= 5)
    // A loop, a list or a pipe would hide further commands in one line.
    #expect(commands.filter { $0.contains(/[;&|`]|\$\(|^(for|while|until)\b/) } == [])
  }
}

extension ClusterScenarios {
  @Suite("Seven machines", .serialized)
  struct SevenMachines {
    @Test("The manual's commands work under load, and cuts lose nothing")
    func operated() async throws {
      try await Machines.with(isPrepared: false) { machines in
        try await checkPackage(machines)
        try await setUp(machines)
        try await machines.addServices()
        let withoutKeys = try await machines.shell("quartet encounter open --service wales/7A1AU 2>&1 || true")
        #expect(withoutKeys.contains("needs its key file"))
        // Check that core dumps are disabled: the /proc files of a non-dumpable process belong to root.
        #expect(try await machines.shell("stat -c %u /proc/$(cat england-1/pid)/status") == "0\n")
        try await signInDispatcher(machines)
        try await deployRules(machines)
        try await checkRefusals(machines)
        try await rotate(machines)
        try await MachineDesks.working(on: machines) { desks in
          var replacements: [Interval] = []
          for name in Lab.isLong ? machines.names : ["england-2"] {
            desks.beginStep()
            replacements.append(try await replace(name, machines))
          }
          Lab.report("cluster replace", replacements)
          desks.beginStep()
          try await growAndShrink(machines)
          desks.beginStep()
          try await renew(machines)
          desks.beginStep()
          try await machines.manual("Upgrade a node")
          try await machines.untilStatus()
          try await machines.manual("Finish an upgrade")
          try await cutEach(machines, desks)
          try await attacked(machines, desks)
        }
      }
    }

    private func checkPackage(_ machines: Machines) async throws {
      let completed = try await machines.shell(
        """
        . package/usr/share/bash-completion/completions/quartet
        COMP_WORDS=(quartet --json cluster re) COMP_CWORD=3; _quartet; echo "${COMPREPLY[@]}"
        COMP_WORDS=(quartet cluster replace wales-1 --b) COMP_CWORD=4; _quartet; echo "${COMPREPLY[@]}"
        """)
      #expect(completed == "replace remove readmit\n--by\n")
      let control = try await machines.shell("dpkg-deb --field quartet.deb; ls package package/usr/share/doc/quartet")
      #expect(control.contains("libsqlite3-0 (>=") && control.contains("changelog.gz") && !control.contains("\nlib\n"))
      #expect(try await machines.shell("package/usr/bin/quartet-bench --version").hasPrefix("quartet-bench "))
      let page = try await machines.shell("zcat package/usr/share/man/man1/quartet.1.gz")
      #expect(page.contains("quartet cluster replace NODE") && page.contains("\\-\\-accept\\-loss\\-of"))
    }

    private func setUp(_ machines: Machines) async throws {
      let plan = try await machines.shell("quartet-deploy up --plan; ls")
      #expect(plan.contains("backup writers: england-1 wales-2\n") && !plan.contains("pki"), "\(plan)")
      #expect(try await machines.manual("Set up").contains("fhir-2.example.org answers an authenticated read"))
      let status = try await machines.untilStatus()
      #expect(status["goals"]?.array?.count == 2 && status["posture"] == [])
      #expect(try await machines.shell("quartet kv range r/ --prefix --count --keyspace england") == "0\n")
      try await machines.shell("mv pki/root.key root.offline")
    }

    /// Rotates the data key, and then checks that neither that nor a repeated set-up takes anything from the kit.
    private func rotate(_ machines: Machines) async throws {
      let waiting = try await machines.shell(
        """
        quartet encounter open --service wales/7A1AU --index-keys index-keys.json > /dev/null
        quartet-deploy rotate > /dev/null || echo "exit code $?"
        jq '.data | length' index-keys.json
        """)
      #expect(waiting == "exit code 75\n2\n")
      let counts = try await machines.shell(
        """
        quartet-deploy rotate --yes > /dev/null
        mkdir kit && tar -C kit -xf recovery-kit.tar && cmp kit/pki/root.key root.offline && mv root.offline pki/root.key
        jq '.data | length' index-keys.json fhir-1.example.org/etc/quartet-serve/index-keys.json kit/all-keys.json
        stat -c %a recovery-kit.tar all-keys.json
        """)
      #expect(counts == "1\n1\n2\n600\n600\n")
      let repeats = try await machines.shell(
        """
        mkdir aside
        for files in all-keys.json 'backup.key backup.pem'; do
          mv $files aside
          quartet-deploy up > /dev/null || echo "exit code $?"
          mv aside/* .
        done
        cp nodes.topology aside && sed -i /^backups/d nodes.topology
        quartet-deploy up > /dev/null || echo "exit code $?"
        mv aside/* .
        """)
      #expect(repeats == "exit code 66\nexit code 66\nexit code 77\n")
    }

    /// Signs in a dispatcher, as in the manual. `--long year` covers monitoring and timers.
    private func signInDispatcher(_ machines: Machines) async throws {
      let token = try await machines.manual("Sign in a dispatcher").prefix { $0 != "\n" }
      for server in ["fhir-1.example.org", "fhir-2.example.org"] {
        let queue = try await eventually("\(server) knows the token") {
          try? await machines.shell(
            "curl -sSf --oauth2-bearer \(token) 'https://\(server)/fhir/R4/Task?dispatch-queue=england/RX6'")
        }
        #expect(queue.contains("searchset"))
      }
    }

    private func deployRules(_ machines: Machines) async throws {
      let (master, second) = (".quartet/cluster.rules.json", "fhir-2.example.org")
      func read(_ token: Substring, at server: String) async throws -> String {
        try await machines.shell(
          "curl -sS --oauth2-bearer \(token) 'https://\(server)/fhir/R4/Task?dispatch-queue=england/RX6'")
      }
      try await machines.shell("cp \(master) older.json")
      let token = try await machines.shell("quartet token create locum --role dispatch --supplier care").dropLast()
      _ = try await eventually("the server names the deployment") {
        try await read(token, at: second).contains("quartet-deploy rules") ? true : nil
      }
      let partly = try await machines.shell(
        "mkdir servers/down.example.org; quartet-deploy rules 2>&1 || echo \"exit code $?\"; rmdir servers/down.example.org"
      )
      #expect(partly.contains("down.example.org was not reached") && partly.hasSuffix("exit code 75\n"), "\(partly)")
      #expect(try await read(token, at: second).contains("searchset"))

      // This master copy has the higher serial number, but lacks the token.
      let diverged = try await machines.shell(
        """
        cp older.json \(master)
        for name in one two; do quartet role set $name read:wales:x; quartet role delete $name; done
        quartet-deploy rules 2>&1 || echo "exit code $?"
        """)
      #expect(diverged.contains("has changes that the master copy lacks") && diverged.hasSuffix("exit code 77\n"))
      let fetched = try await machines.shell(
        """
        rm \(master)
        quartet token renew locum 2>&1 | grep -c 'master rules are not' || [ $? = 2 ]
        quartet-deploy rules || [ $? = 75 ]
        quartet rules export
        ssh \(second) 'echo damaged > /etc/quartet-serve/cluster.rules.json'
        quartet-deploy rules
        """)
      #expect(fetched.hasPrefix("1\nFetched") && fetched.contains("allows what the cluster does"), "\(fetched)")
    }

    private func checkRefusals(_ machines: Machines) async throws {
      let wrongSettings = try await machines.shell(
        """
        cp wales-1/etc/quartet/node.conf before.conf
        printf '[raft]\\nhartbeat = 50ms\\n' > wales-1.settings
        quartet-deploy prepare wales-1 2>&1 || echo "exit code $?"
        rm wales-1.settings
        cmp wales-1/etc/quartet/node.conf before.conf
        """)
      #expect(wrongSettings.contains("hartbeat") && wrongSettings.contains("exit code"))
      let serverOnNode = try await machines.shell(
        """
        cp -r servers/fhir-1.example.org servers/wales-1
        quartet-deploy servers wales-1 || echo "exit code $?"
        rm -r servers/wales-1
        ls wales-1/etc/quartet-serve
        """)
      #expect(serverOnNode.hasSuffix("exit code 77\n"))
    }

    private func renew(_ machines: Machines) async throws {
      let deployed = machines.directory + "/england-1/etc/quartet/tls/node.pem"
      let before = LabFiles.text(of: deployed)
      // Issue the certificate from a CA that expires soon. That makes it due for renewal without requesting a short
      // lifetime.
      try await machines.shell(
        """
        quartet cert authority a --root pki --days 35
        quartet cert node england-1 --nation england --authority pki/a
        quartet cert authority a --root pki
        """)
      try await machines.manual("Renew a certificate")
      #expect(LabFiles.text(of: deployed) != before)
      try await machines.shell("openssl x509 -in \(deployed) -checkend $((50 * 86400))")
    }

    private func replace(_ name: String, _ machines: Machines) async throws -> Interval {
      try await machines.shell("ssh \(name) systemctl kill quartet; rm -r \(name)")
      try await machines.untilStatus(lacking: [name])
      try await machines.manual("Prepare a machine", node: name)
      try await machines.manual("Start a node", node: name)
      let begun = Clock.now()
      #expect(try await machines.manual("Replace a lost node", node: name).contains("Done:"))
      let took = Clock.now() - begun
      try await machines.untilStatus()
      return took
    }

    private func growAndShrink(_ machines: Machines) async throws {
      let refusals = try await machines.shell("quartet cluster remove england-1 --json 2>&1 || true")
      #expect(refusals.contains("lossNotAccepted"))
      try await machines.manual("Describe another node")
      try await machines.manual("Prepare a machine", node: "northern-ireland-2")
      try await machines.manual("Start a node", node: "northern-ireland-2")
      let byService = try await machines.shell(
        "quartet cluster add 10.77.0.8:7400 --json --tls-certificate pki/care/dispatch/service.pem 2>&1 || true")
      #expect(byService.contains("unauthorised"))
      try await machines.manual("Add it")
      #expect(try await machines.untilStatus()["nodes"]?.array?.count == 8)
      try await machines.manual("Remove a node")
      #expect(try await machines.untilStatus()["nodes"]?.array?.count == 7)
    }

    /// Follows the runbook "A supplier is compromised".
    private func attacked(_ machines: Machines, _ desks: MachineDesks) async throws {
      let own = ["england-2", "wales-1"]
      let stolen =
        "quartet kv put r/Slot/x y --including-reserved --keyspace wales --timeout 2s "
        + "--tls-certificate stolen/b/booking/service.pem"
      try await machines.shell(
        "cp -r pki stolen; quartet kv put ix/slot/x y --including-reserved --keyspace wales "
          + "--tls-certificate stolen/b/booking/service.pem")
      _ = try await eventually("B may be lost") {
        try? await machines.shell("quartet cluster drill supplier B --plan")
      }
      desks.beginStep()
      print("measured: \(try await machines.manual("Run a drill", of: "RECOVERY").split(separator: "\n").last ?? "")")
      for keyspace in ["system", "wales"] {
        _ = try await eventually("B leads \(keyspace)") {
          try? await machines.shell("quartet cluster transfer \(keyspace) wales-1")
        }
      }
      desks.beginStep()
      let isolated = try await machines.manual("Isolate the supplier", of: "RECOVERY")
      #expect(isolated.contains("Supplier B is isolated since"))
      print("measured: \(isolated.split(separator: "\n").first { $0.hasPrefix("Done") } ?? "")")
      #expect(isolated.contains("Rotate the data key") && isolated.contains("quartet-deploy rules"))
      #expect(try await machines.shell("quartet rules show").contains("Refuses access for supplier b\n"))
      try await machines.manual("Replace tokens", of: "RECOVERY")
      try await machines.manual("List the patients that it read", of: "RECOVERY")
      try await machines.shell("quartet kv delete ix/slot/x --including-reserved --keyspace wales")
      #expect(
        try await machines.manual("Audit its writes", of: "RECOVERY").contains("b/service/booking  put ix/slot/x"))
      for name in own { try await machines.shell("ssh \(name) systemctl restart quartet") }
      try await machines.shell("! \(stolen) || exit 1")
      #expect(try await machines.untilStatus()["nodes"]?.array?.count == 5)
      try await machines.manual("Issue new keys", of: "RECOVERY")
      let tooEarly = try await machines.shell("quartet-deploy prepare wales-1 2>&1 || echo \"exit code $?\"")
      #expect(tooEarly.contains("Reinstall its machine") && tooEarly.hasSuffix("exit code 77\n"), "\(tooEarly)")
      for name in own {
        try await machines.shell("ssh \(name) systemctl kill quartet; rm -r \(name)")
        try await machines.manual("Prepare a machine", node: name)
        try await machines.manual("Start a node", node: name)
      }
      desks.beginStep()
      #expect(try await machines.manual("Readmit the supplier", of: "RECOVERY").contains("Done:"))
      #expect(try await machines.shell("quartet rules export").contains("allows what the cluster does"))
      #expect(try await machines.untilStatus()["nodes"]?.array?.count == 7)
      try await machines.shell("! \(stolen) || exit 1")
    }

    private func cutEach(_ machines: Machines, _ desks: MachineDesks) async throws {
      let suppliers = ["A", "B", "C", "D"].map { name in machines.nodes.filter { $0.supplier.name == name } }
      let nations = Nation.allCases.map { nation in machines.nodes.filter { $0.nation == nation } }
      var times: [(outside: Interval, refused: Interval, healed: Interval)] = []
      for inside in Lab.isLong ? suppliers + nations : [nations[0]] {
        times.append(try await cut("cut", inside, for: .seconds(Lab.isLong ? 60 : 0), machines, desks))
      }
      _ = try await cut("deafen", suppliers[2], for: .zero, machines, desks)
      Lab.report("from a cut until all keyspaces take writes outside", times.map(\.outside))
      Lab.report("from a cut until a write inside is refused", times.map(\.refused))
      Lab.report("from healing until all keyspaces take writes inside", times.map(\.healed))
    }

    private func cut(
      _ verb: String, _ inside: [NodeDescription], for length: Interval, _ machines: Machines, _ desks: MachineDesks
    ) async throws -> (outside: Interval, refused: Interval, healed: Interval) {
      let names = inside.map(\.id.name)
      let outside = try desks.client(try #require(machines.nodes.first { !inside.contains($0) }))
      let home = try desks.home(of: inside[0])
      let key = Key("probe/\(names)")
      // The worst case: a leader is cut off.
      _ = try await eventually("\(names[0]) leads") {
        try? await machines.shell("quartet cluster transfer \(inside[0].nation) \(names[0])")
      }
      _ = try await home.put(key, [1])
      for name in names { _ = try await home.get(key, options: ReadOptions(node: name)) }
      desks.beginStep()
      try await machines.network(verb, names)
      let begun = Clock.now()
      async let resumed = writeEverywhere(outside)
      let first = await #expect(throws: QuartetError.self) { try await home.put(Key("probe/inside"), [1]) }
      let refused = Clock.now() - begun
      #expect(first?.code == .unavailable && first?.message.contains("cut off from the majority") == true)
      // Only a second write is certain not to be applied. The first may have reached the leader before it stepped down.
      let second = await #expect(throws: QuartetError.self) { try await home.put(Key("probe/inside"), [2]) }
      #expect(second?.code == .unavailable && second?.outcome == .notApplied)
      let opening = await #expect(throws: EncounterError.self) { try await desks.openEncounter(at: inside[0]) }
      #expect(opening?.message.contains("cut off from the majority") == true)
      let outsideTime = try await resumed - begun
      let status = try await machines.untilStatus(lacking: names)
      let mayLose = (status["keyspaces"]?.array ?? []).compactMap { $0["may_lose_nodes"]?.int64 }
      #expect(mayLose.count == 5 && mayLose.allSatisfy { $0 <= 3 - names.count })
      try await pass(length - (Clock.now() - begun))
      let passed = Clock.now() - begun
      let stale = try await home.stale(maxAge: .seconds(600)).get(key)
      #expect(stale.staleValue != nil && stale.age >= passed)
      try await machines.network("heal")
      let healed = Clock.now()
      let healedTime = try await writeEverywhere(desks.client(inside[0])) - healed
      try await machines.untilStatus()
      return (outsideTime, refused, healedTime)
    }

    /// Returns when the last keyspace has acknowledged a write.
    private func writeEverywhere(_ client: QuartetClient) async throws -> Moment {
      try await withThrowingTaskGroup(of: Void.self) { group in
        for keyspace in LabCluster.keyspaces {
          group.addTask {
            _ = try await client.keyspace(keyspace).put(Key("probe"), [1], options: WriteOptions(timeout: .hangLimit))
          }
        }
        try await group.waitForAll()
      }
      return Clock.now()
    }
  }
}
