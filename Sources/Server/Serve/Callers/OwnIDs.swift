import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetModel
import QuartetRights
import QuartetWire

/// Resolves callers' own ids. A caller that has PUT a resource under its own id may use that in place of the stored id.
extension RequestContext {
  var sender: ResourceSender {
    ResourceSender(software: pass?.caller.principal.description ?? ResourceSender.unauthenticated)
  }

  /// Looks up the caller's own ids and identifiers. This uses the server's permissions, which is safe because the
  /// caller learns only what it wrote itself.
  func lookUp(_ names: [SourceID]) async throws -> [ResourcesBySenderID] {
    try await cluster.allowingEachRead(min(timeout / 2, .seconds(1))).lookUp(names, of: sender, needsAllNations: false)
  }

  /// True if the caller's roles cover the mapping of own ids. Every built-in role does, but a custom one may not.
  func mayReadOwnIDs(in nation: Nation) -> Bool {
    pass?.refusal(of: .read(.range(RangeQuery(range: Keys.numbersAndSourceIDs))), in: "\(nation)") == nil
  }

  /// Translates one of the caller's own ids to the stored id. Any other id is returned unchanged.
  func storedID(_ type: String, _ id: ResourceID) async throws -> ResourceID {
    guard id.home == nil else { return id }
    return try await lookUp([sender.name(type, id: id.text)])[0].ownMatch(of: type)?.record ?? id
  }
}

extension ResourcesBySenderID {
  func onlyMatch(of type: String) throws(Problem) -> Match? {
    guard matches.count > 1 else { return matches.first }
    let names: String = matches.map { "\(type)/\($0.record)" }.joined(separator: ", ")
    let advice: String =
      matches.contains(where: \.isByStoreID)
      ? "an imported resource has this id too: refer to your own resource by its stored id"
      : "several resources have this id or identifier: refer to one by its stored id, or withdraw or merge duplicates"
    throw Problem(.preconditionFailed, "duplicate", "\(advice) [\(names)]")
  }

  func ownMatch(of type: String) throws(Problem) -> Match? {
    matches.allSatisfy(\.isByStoreID) ? nil : try onlyMatch(of: type)
  }
}
