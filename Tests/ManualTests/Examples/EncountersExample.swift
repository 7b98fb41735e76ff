import QuartetEncounters

/// Opens an encounter for an unknown caller, requests an ambulance, and returns the dispatch queue.
func firstCall(nodes: [String]) async throws -> [QueueItem] {
  let quartet = try QuartetClient(nodes: nodes)  // such as ["127.0.0.1:7400", "127.0.0.1:7420", "127.0.0.1:7440"]
  defer { quartet.close() }
  let store = EncounterStore(quartet, secrets: .development)  // for real patients, pass IndexKeys(file:)
  let agent = Agent(user: "555086689106", role: "call handler", organisation: "X26", software: "example 1")

  let open = OpenEncounter(
    at: Service(.england, "X26")!, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual), status: .inProgress)
  let opened = try await store.perform(open, as: Request(by: agent, at: .now))

  let ambulances = Service(.england, "Z17K2")!
  let ambulance = RequestAmbulance(
    for: opened.result.encounter.id, from: ambulances, Priority(.england, "C1")!, at: R4.Location("by the bandstand"))
  let requested = try await store.perform(ambulance, as: Request(by: agent, at: .now))
  print(opened.warnings + requested.warnings)

  return try await store.dispatchQueue(of: ambulances)
}
