import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Clocks that are wrong", .serialized)
  struct Clocks {
    @Test(
      "A node whose clock is an hour fast says so, leads nothing for long, and changes no claim and no order of fifty desks"
    )
    func fastNode() async throws {
      let options = LabCluster.Options(usesFaultFiles: true)
      try await LabCluster.with(options) { lab in
        let keyspace = lab.client.keyspace("england")
        _ = try await keyspace.put(Key("a"), [1])
        try await lab.kill("england-1")
        lab.setEnvironment(["QUARTET_CLOCK_AHEAD": "3600"])
        try lab.start("england-1")
        lab.setEnvironment([:])
        _ = try await eventually("england-1 says that its clock is wrong") { () -> Bool? in
          let text = try await lab.quartet("cluster", "status").text
          return text.contains("the node's clock is 3600 s fast") ? true : nil
        }

        func time(of node: String) async throws -> Int64 {
          let reply = try await keyspace.get(Key("a"), options: ReadOptions(node: node))
          return try #require(reply.origin.clusterTime).milliseconds
        }
        let others = try await time(of: "scotland-1")
        #expect(abs(try await time(of: "england-1") - others) < 10_000)

        let store = EncounterStore(lab.client)
        let agent = Agent(user: "desk", role: "", organisation: "", software: "tests")
        func request(ahead seconds: Int64) throws -> Request {
          let time = try #require(Instant(milliseconds: others + seconds * 1_000))
          return Request(by: agent, at: time, deadline: .seconds(20))
        }
        let england = try #require(Service(.england, "RX6"))
        let open = OpenEncounter(at: england, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual))
        let encounter = try await store.perform(open, as: request(ahead: 0)).result.encounter.id
        let ambulance = RequestAmbulance(
          for: encounter, from: england, try #require(Priority(.england, "C2")), at: R4.Location("here"))
        let task = try #require(try await store.perform(ambulance, as: request(ahead: 0)).result.task)
        _ = try await store.perform(ClaimTask(task, holder: "desk 1", seconds: 600), as: request(ahead: 0))
        // The node with the fast clock may lead briefly before it hands over. Even then it must use the other nodes'
        // time.
        try? await lab.client.transferLeadership(of: "england", to: "england-1", timeout: .seconds(5))
        await #expect(throws: EncounterError.self) {
          try await store.perform(ClaimTask(task, holder: "desk 2", seconds: 600), as: request(ahead: 7_200))
        }
        try await fiftyDesks(lab, at: others)
        _ = try await eventually("another node leads") { () -> Bool? in
          guard let leader = await lab.leader(of: "england")?.node else { return nil }
          return leader == "england-1" ? nil : true
        }
      }
    }

    /// Runs 50 services with clocks from two years slow to two years fast, while the node with the fast clock is
    /// repeatedly made leader.
    private func fiftyDesks(_ lab: LabCluster, at now: Int64) async throws {
      let service = EncounterLab.service(.england, "RRU")
      let clocks = try (0..<50).map {
        try #require(Instant(milliseconds: now + Int64($0 * 37 % 50 - 25) * 2_522_880_000))
      }
      try await EncounterCrowd.with(clocks.count, of: lab) { crowd in
        let number = try PatientNumber("9434765919")
        let patient = try await crowd.stores[0].settle(
          RegisterPatient(at: .england, R4.Patient(number, isVerified: true)))
        var tasks: [ResourceID] = []
        var timesLed = 0
        for (place, desk) in crowd.stores.enumerated() {
          if place % 10 == 0 { try? await lab.client.transferLeadership(of: "england", to: "england-1") }
          if await lab.leader(of: "england")?.node == "england-1" { timesLed += 1 }
          let open = OpenEncounter(
            at: EncounterLab.services[0], for: .patient(patient.result.id), R4.Encounter(.virtual))
          let opened = try await desk.settle(open, as: EncounterLab.request(at: clocks[place])).result
          #expect((opened.repeatCaller.answer == .yes) == (place >= 2))
          let ambulance = RequestAmbulance(
            for: opened.encounter.id, from: service, try #require(Priority(.england, "C2")), at: R4.Location("here"))
          tasks.append(
            try #require(try await desk.settle(ambulance, as: EncounterLab.request(at: clocks[place])).result.task))
        }
        #expect(timesLed > 0)
        #expect(try await crowd.stores[0].dispatchQueue(of: service).map(\.task) == tasks)
        for task in tasks.prefix(3) {
          let holds = try await crowd.all { place, desk in
            let claim = ClaimTask(task, holder: "desk \(place)", seconds: 600)
            return (try? await desk.settle(claim, as: EncounterLab.request(at: clocks[place]))) != nil
          }
          #expect(holds.count { $0 } == 1)
        }
      }
    }
  }
}
