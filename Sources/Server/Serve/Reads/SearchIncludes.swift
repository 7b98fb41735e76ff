import QuartetBase
import QuartetEncounters
import QuartetJSON

/// The related resources that a search requests with `_include`.
struct SearchIncludes: Sendable {
  private enum Target: CaseIterable { case request, place, patient, encounter }

  private var targets: Set<Target> = []
  /// For `$everything`, the resources of all its pages.
  private var listed: [FHIRReader.Name]?

  /// Includes whatever the matches refer to, unless the result lists it anyway.
  init(allBesides listed: [FHIRReader.Name]) { self.listed = listed }

  /// Returns the values of `_include` that a type takes.
  static func values(of type: String) -> [String] {
    targets(of: type).keys.filter { $0.hasPrefix("\(type):") }.sorted()
  }

  private static func targets(of type: String) -> [String: Target] {
    let names = SearchDefinition.all(of: type).flatMap(\.parameters).map(\.name)
    var targets: [String: Target] = [:]
    if names.contains("encounter") { targets["\(type):encounter"] = .encounter }
    if names.contains("encounter") || names.contains("subject") {
      for name in ["patient", "subject"] { targets["\(type):\(name)"] = .patient }
    }
    if type == R4.Appointment.type { targets["Appointment:patient"] = .patient }
    if type == R4.Task.type {
      targets["Task:focus"] = .request
      targets["Task:location"] = .place
    }
    if [R4.Task.type, R4.ServiceRequest.type].contains(type) { targets["ServiceRequest:location"] = .place }
    return targets
  }

  /// Parses the `_include` parameters, and removes them from `criteria`.
  init(takenFrom criteria: inout [QueryItem], of type: String) throws(Problem) {
    let names = ["_include", "_include:iterate", "_include:recurse"]
    for item in criteria where names.contains(item.name) {
      let known = Self.targets(of: type)
      for value in item.value.split(separator: ",") {
        let name = value.split(separator: ":").prefix(2).joined(separator: ":")
        guard let found = ["*", "\(type):*"].contains(name) ? Array(known.values) : known[name].map({ [$0] }) else {
          let served = Self.values(of: type).joined(separator: ", ")
          throw .notServed(
            served.isEmpty ? "'_include' is not supported for \(type)" : "'_include' must be \(served) or *")
        }
        targets.formUnion(found)
      }
    }
    criteria.removeAll { names.contains($0.name) }
  }

  func entries(for matches: [StoredVersion], by reader: FHIRReader) async throws -> [JSONValue] {
    if let listed { return try await ReferenceFollower.entries(for: matches, besides: listed, by: reader) }
    guard !targets.isEmpty else { return [] }
    var included: [StoredVersion] = []
    if targets.contains(.request) || targets.contains(.place) {
      included += try await read(R4.ServiceRequest.type, namedBy: matches, reader) { $0["focus"] }
    }
    if targets.contains(.place) {
      let requests = Dictionary(included.map { ($0.name.id, $0.json) }) { first, _ in first }
      // Include only the task's current location, so that nobody sends a crew to an earlier one.
      included += try await read(R4.Location.type, namedBy: matches, reader) { json in
        guard let task = R4.Task(json: json) else { return json["locationReference"]?[0] }
        if let place = task.movedTo { return ["reference": .string("\(R4.Location.type)/\(place)")] }
        return task.focus.flatMap { requests[$0]?["locationReference"]?[0] }
      }
    }
    if targets.contains(.patient) {
      included += try await read(R4.Patient.type, namedBy: matches, reader) {
        $0["subject"] ?? $0["patient"] ?? $0["for"] ?? PatientReference(in: $0)?.json
      }
    }
    if targets.contains(.encounter) {
      included += try await read(R4.Encounter.type, namedBy: matches, reader) { $0["encounter"] }
    }
    reader.warnOfStubs(among: included)
    return included.map { reader.entry($0, mode: "include") }
  }

  private func read(
    _ type: String, namedBy matches: [StoredVersion], _ reader: FHIRReader, reference: (JSONValue) -> JSONValue?
  ) async throws -> [StoredVersion] {
    var seen: Set<String> = []
    var names: [FHIRReader.Name] = []
    for match in matches {
      let home = match.name.id.home
      guard
        let id = reference(match.json)?["reference"]?.string.flatMap({
          ReferenceParser.reference($0, to: type, base: reader.base)
        }),
        seen.insert("\(id) \(id.home ?? home ?? .england)").inserted
      else { continue }
      do {
        let located = try await reader.store.locate(type, id, near: home)
        if !reader.silent.contains(where: { $0 == located.home }) { names.append((type, located)) }
      } catch {
        // Skip a reference that is not found, because its target may be stored in another system.
        guard error.code == .notFound else { throw error }
      }
    }
    return try await reader.store.current(names).filter { !$0.isHidden }
  }
}
