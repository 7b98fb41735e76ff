import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import QuartetRights
import QuartetWire
import Synchronization

/// Includes in a page of `$everything` what its resources refer to, directly or through each other, and names each
/// target that it leaves out. Every page stands alone, so that its cost does not depend on the length of the record.
struct ReferenceFollower {
  private struct Link {
    /// The reference as it is written.
    let text: String
    /// Nil if the reference leads outside this cluster.
    let target: FHIRReader.Name?
    let source: StoredVersion

    /// An imported id means the resource in the referring one's nation, if there is one.
    var key: String { target.map { ReferenceFollower.key($0, near: source.name.id.home) } ?? text }
  }

  private static let followedMax: Int = 500

  private let reader: FHIRReader
  private let subject: Access.Subject
  private var targets: ReferenceTargets
  /// The ids of the result's own Binaries. They are compared without a nation, because finding that means reading them.
  private let listedAttachments: Set<String>
  private var seen: Set<String>
  private var followedCount: Int = 0

  static func entries(for matches: [StoredVersion], besides listed: [FHIRReader.Name], by reader: FHIRReader)
    async throws -> [JSONValue]
  {
    guard let subject = reader.notes.facts.withLock({ $0.disclosure.asked }) else { return [] }
    // Owners are looked up with the server's permissions, at the revisions of the page.
    let (store, gaps) = reader.unpinned.without(reader.silent).pinned(to: reader.snapshot).logging(to: reader.gaps)
      .observed()
    var follower = ReferenceFollower(
      reader: reader, subject: subject, targets: ReferenceTargets(for: subject, in: store, timeout: reader.timeout),
      listedAttachments: Set(listed.filter { $0.type == "Binary" }.map(\.id.text)), seen: Set(listed.map { key($0) }))
    var entries: [JSONValue] = []
    var sources: [StoredVersion] = matches
    while !sources.isEmpty {
      sources = try await gaps.requiringNone { try await follower.follow(sources) }
      entries += sources.map { reader.entry($0, mode: "include") }
    }
    return entries
  }

  private static func key(_ name: FHIRReader.Name, near nation: Nation? = nil) -> String {
    "\(name.id.home ?? nation ?? .england) \(name.type)/\(name.id)"
  }

  /// Returns the new resources that `sources` refer to directly.
  private mutating func follow(_ sources: [StoredVersion]) async throws -> [StoredVersion] {
    let referring: [StoredVersion] = sources.filter { links(in: $0).contains { !seen.contains($0.key) } }
    var new: [Link] = []
    for link in await unmasked(referring).flatMap(links) where !seen.contains(link.key) {
      seen.insert(link.key)
      new.append(link)
    }
    try await targets.preload(
      Array(new.compactMap(\.target).filter { $0.type != "Binary" }.prefix(Self.followedMax - followedCount)))
    var names: [FHIRReader.Name] = []
    for link in new { if let name = try await admitted(link) { names.append(name) } }
    guard !names.isEmpty else { return [] }
    let (found, warnings) = await reader.correctingOrders(
      in: try await reader.store.current(names))
    reader.warnOnce(of: warnings)
    return found
  }

  private func links(in source: StoredVersion) -> [Link] {
    (source.json.references + ReferenceScanner.attachments(in: source.json)
      + ReferenceScanner.unsentAttachments(in: source.json)).compactMap { text in
        switch ParsedFHIRReference(text) {
        case .contained: nil
        case .relative(let type, _), .absolute(_, let type, _):
          Link(
            text: text, target: ReferenceParser.reference(text, to: type, base: reader.base).map { (type, $0) },
            source: source)
        case .conditional, .urn, .elsewhere: Link(text: text, target: nil, source: source)
        }
      }
  }

  /// Drops the resources that the guard masks. Anybody may read a medicine or a clinic, so even the id of what such a
  /// resource refers to would reveal what the mask hides.
  private func unmasked(_ sources: [StoredVersion]) async -> [StoredVersion] {
    guard !sources.isEmpty, reader.call.breakGlass == nil else { return sources }
    let subjects: [[Access.Subject]?] = await reader.unpinned.within(reader.timeout).subjects(of: sources).map {
      $0.map { $0 + [subject] }
    }
    let check = await RestrictedAccessCheck(
      for: reader.call, about: Set(subjects.flatMap { $0 ?? [] }), in: reader.unpinned, timeout: reader.timeout)
    let shown: [StoredVersion] = zip(sources, subjects).filter { source, subjects in
      check.restriction(of: subjects) == .unrestricted && !source.json.holdsRestrictedPatient
    }.map(\.0)
    if shown.count < sources.count {
      let text: String =
        "the references of entries that may be restricted were not followed: \(RestrictedAccessCheck.advice)"
      reader.notes.facts.withLock { $0.issues.append(.warning("suppressed", code: "restricted", text)) }
    }
    return shown
  }

  /// Returns the link's target if the page should include it. Otherwise it says why not, unless the result has it already.
  private mutating func admitted(_ link: Link) async throws -> FHIRReader.Name? {
    func leftOut(_ issueType: String, _ reason: String) -> FHIRReader.Name? {
      reader.leaveOut(
        link.text, issueType, "a referenced \(link.target?.type ?? "resource") is left out, because \(reason)")
      return nil
    }
    if ReferenceScanner.unsentAttachments(in: link.source.json).contains(link.text) {
      return leftOut("incomplete", "it was not stored when its document was: have the sender resend the document")
    }
    guard let (type, id) = link.target else { return leftOut("not-found", "another system has it") }
    guard type != "Binary" else {
      return listedAttachments.contains(id.text)
        ? nil : leftOut("informational", "it is an attachment: read it separately")
    }
    guard followedCount < Self.followedMax else {
      return leftOut("too-costly", "a page follows at most \(Self.followedMax) references: read it separately")
    }
    followedCount += 1
    guard let found = try await targets.find(type, id, near: link.source.name.id.home) else {
      return leftOut("not-found", "it was not found: it may be archived, or may never have been sent")
    }
    let key: String = Self.key((type, found.id))
    if key != link.key, seen.contains(key) { return nil }
    seen.insert(key)
    let read: AccessRules.Act = .read(.rows([Keys.head(type, id), Keys.body(type, id)], revision: .zero))
    guard reader.call.pass?.refusal(of: read, in: "\(found.nation)") == nil else {
      return leftOut("forbidden", "you lack permission to read it")
    }
    guard type != R4.Encounter.type else { return leftOut("informational", "it is another call") }
    guard try await targets.isOwnOrShared(found) else { return leftOut("business-rule", "it may be another patient's") }
    guard !found.json.isEnteredInError else { return leftOut("deleted", "it was entered in error") }
    return (type, found.id)
  }
}

extension FHIRReader {
  func leaveOut(_ reference: String, _ issueType: String, _ text: String) {
    var issue: JSONValue = .warning(issueType, code: "left-out", text)
    issue.setMember("diagnostics", to: .string(reference))
    notes.facts.withLock { $0.issues.append(issue) }
  }

  /// Names the call's documents and medication records that still refer to the patient whom it had before a link.
  func nameUnmovedParts(of call: ResourceID, besides listed: [Name], without withheld: [String]) async throws {
    let known: Set<String> = Set(listed.map { "\($0.type)/\($0.id)" })
    let parts: [String] = try await unpinned.without(silent).within(timeout).contextParts(ofEarlierPatientsOf: call)
    let text: String =
      "a part of this call is left out, because it names the call's earlier patient: have its sender resend it with the present one"
    for part in parts where !known.contains(part) && !withheld.contains(where: { part.hasPrefix("\($0)/") }) {
      leaveOut(part, "incomplete", text)
    }
  }
}
