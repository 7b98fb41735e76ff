import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

/// Wraps a keyspace, and fails writes as in a network partition unless `takesWrites` is set.
private struct CutKeyspace: KeyValueStore {
  let keyspace: Keyspace
  let takesWrites: Bool
  var name: String { keyspace.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try await keyspace.read(query, options: options)
  }

  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    try await keyspace.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    guard takesWrites else { throw QuartetError(code: .unavailable, outcome: .unknown, message: "cut off") }
    return try await keyspace.write(command, options: options)
  }
}

extension ClusterScenarios.FromRelease {
  @Test(
    "Its programs repeat, settle and link requests whose ids begin with the minute, and the reverse")
  func mixedPrograms() async throws {
    let old = try #require(Lab.environment("QUARTET_RELEASED"))
    try await LabCluster.with(LabCluster.Options()) { lab in
      /// Returns the first id that the command prints.
      func run(_ isOld: Bool, _ words: String, as request: Identifier = .random()) async throws -> String {
        let words = "\(words) --request-id \(request.hex)"
        let out = lab.clusterFile + ".out"
        let program = isOld ? old : try #require(Lab.binary)
        try LabFiles.run("sh", "-c", "'\(program)' \(words) --cluster \(lab.clusterFile) > \(out)")
        let text = LabFiles.text(of: out)
        return text.split { $0.isWhitespace || $0 == "/" }.map(String.init).first { ResourceID($0)?.isMadeHere == true }
          ?? ""
      }
      for isOld in [false, true] {
        func twice(_ words: String) async throws -> String {
          let request = Identifier.random()
          let made = try await run(isOld, words, as: request)
          #expect(try await run(!isOld, words, as: request) == made && !made.isEmpty, "\(words)")
          return made
        }
        let patient = try await twice(
          "patient register --nation england --number \(isOld ? 9_434_765_919 : 9_434_765_870) --verified")
        let unknown = try await twice("encounter open --service england/X26")
        _ = try await run(!isOld, "patient link \(patient) --encounter \(unknown)")
        let encounter = try await twice("encounter open --service england/X26 --patient \(patient)")
        let task = try await twice("encounter dispatch \(encounter) --service england/RX6 --priority C2 --to here")
        _ = try await twice("dispatch mutual-aid \(task) --to-service wales/RT4 --reason nearer")

        // Leave a hand-over half done with the current library, and let the command-line program complete it.
        let second = try await run(
          isOld, "encounter dispatch \(unknown) --service england/RX6 --priority C2 --to there")
        let store = EncounterStore { CutKeyspace(keyspace: lab.client.keyspace("\($0)"), takesWrites: $0 == .england) }
        let aid = MutualAid(
          try #require(ResourceID(second)), to: try #require(Service(.wales, "RT4")), reason: "nearer")
        let agent = Agent(user: "u", role: "r", organisation: "X26", software: "tests")
        let request = Request(
          by: agent, at: try #require(try await store.clusterTime(of: .england)), deadline: .seconds(1))
        await #expect(throws: EncounterError.self) { try await store.mutualAid(aid, as: request) }
        #expect(try await store.check().unfinished.count == 1)
        #expect(
          try await run(!isOld, "dispatch mutual-aid \(second) --to-service wales/RT4 --reason nearer", as: request.id)
            .hasPrefix("w-"))
        #expect(try await store.check().unfinished.isEmpty)
      }
      try await lab.does("encounters", "check")
      try LabFiles.run(old, "encounters", "check", "--cluster", lab.clusterFile)
    }
  }
}

extension ClusterScenarios.FromRelease {
  @Test("Its program works on a clear store, and on an encrypted one")
  func encryptedStore() async throws {
    let old = try #require(Lab.environment("QUARTET_RELEASED"))
    let place = try LabFiles.temporaryDirectory()
    defer { try? LabFiles.remove(place) }
    try await LabCluster.with(.backingUp(to: place)) { lab in
      func run(_ words: String) async throws -> (code: Int32, text: String) {
        let out = "\(place)/\(Identifier.random().hex)"
        let process = try LabProcess(
          [old] + words.split(separator: " ").map(String.init), output: out, errors: out,
          environment: ["QUARTET_CLUSTER": lab.clusterFile])
        return (try await process.end(), LabFiles.text(of: out))
      }
      let store = EncounterStore(lab.client, secrets: .development)
      let call = try await store.openCall(at: EncounterLab.services[0])
      try await lab.does("encounter", "show", call.text, "--purpose", "care")
      let commands = [
        "encounter dispatch \(call) --service england/RX6 --priority C2 --to here", "dispatch list england/RX6",
        "encounter show \(call)", "encounter open --service england/X26", "encounters check", "fhir export",
        "kv get meta/index-keys",
      ]
      for words in commands {
        let (code, text) = try await run(words)
        #expect(code == 0, "\(words): \(text)")
      }

      _ = try await store.context.allowingEachRead(.hangLimit).encrypt()
      for words in commands {
        // Without the key file, 'kv get' shows an encrypted value only as its stored bytes.
        let (code, text) = try await run(words.hasPrefix("kv get") ? words + " --hex" : words)
        #expect(code == 0, "\(words): \(text)")
      }
      try await lab.does("encounters", "check")
    }
  }
}

extension ClusterScenarios.FromRelease {
  @Test("Its writers keep the new fields of tasks, and its checker accepts them")
  func newFields() async throws {
    let old = try #require(Lab.environment("QUARTET_RELEASED"))
    try await LabCluster.with(LabCluster.Options()) { lab in
      @discardableResult
      func run(_ words: String, isOld: Bool = false) throws -> [String] {
        let (program, out) = (isOld ? old : try #require(Lab.binary), lab.clusterFile + ".out")
        try LabFiles.run("sh", "-c", "'\(program)' \(words) --cluster \(lab.clusterFile) > \(out)")
        return LabFiles.text(of: out).split { $0.isWhitespace || "/\"".contains($0) }.map(String.init).filter {
          ResourceID($0)?.isMadeHere == true
        }
      }
      let store = EncounterStore(lab.client)
      let call = try run("encounter open --service england/X26")[0]
      let origin = try run("encounter dispatch \(call) --service england/RX6 --priority C3 --to here")[0]
      let task = try run("dispatch mutual-aid \(origin) --to-service wales/RT4 --reason nearer")[0]
      try run("dispatch upgrade \(origin) --priority C1 --reason worse")
      try run("dispatch downgrade \(task) --priority green --reason reviewed", isOld: true)
      let last = try run("dispatch mutual-aid \(task) --to-service scotland/SN924 --reason nearer", isOld: true)[0]
      try run("encounter amend \(call) --danger dog")
      let moved = try await store.read(R4.Task.self, #require(ResourceID(last))).resource
      #expect(moved.priorityCode == "green" && moved.danger?.text == "dog")

      let callback = try run("callback request \(call) --service england/X26 --priority callback-1h")[0]
      let provider = try #require(Service(.england, "X26"))
      let deadline = try #require(try await store.callbackQueue(of: provider).first?.deadline)
      for lease in 1...2 {
        try run("callback claim \(callback)", isOld: true)
        try run(
          "callback put-back \(callback) --lease \(lease) --due \(deadline.adding(seconds: 60)) --reason away",
          isOld: lease == 2)
      }
      #expect(try await store.callbackQueue(of: provider).first?.originalDeadline == deadline)

      let item = try run("encounter prescribe \(call) --medicine 322236009 --dosage daily --paper 1")[0]
      try run(
        "prescription void \(run("prescription dispense \(item) --pharmacy FA001 --quantity 7 --json")[1]) --reason slip"
      )
      let second = try run("encounter open --service england/X26")[0]
      try run("encounter dispatch \(second) --service england/RX6 --priority C2 --to there")
      try run("encounter cancel \(second) --reason same --duplicate-of \(call) --stand-down")
      for isOld in [false, true] { try run("encounters check", isOld: isOld) }
    }
  }
}
