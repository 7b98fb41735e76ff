import Glibc
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetSystem
import Synchronization

/// Keeps accesses on disk, encrypted, until the cluster has stored them, so that a killed process loses none.
///
/// Each entry is one line of a segment file. A segment is deleted once all its entries are stored. Its owner holds a lock
/// on it, so processes can share a directory, and one that starts takes over the segments of those that have ended.
///
/// Entries are not synced, because that would cost far more than the read itself. A machine that stops may therefore
/// lose the last ones, and the next start reports that as a gap.
package final class AccessJournal: Sendable {
  /// Identifies the segment of an entry.
  typealias Ticket = Int32

  /// What ended processes have left.
  struct Recovery {
    var entries: [(access: Access, at: WallTime, ticket: Ticket)] = []
    /// The files that show that entries may be missing. Release them once that is logged.
    var gaps: [Ticket] = []
  }

  private struct Segment {
    let path: String
    var outstanding: Int
    var written: Int = 0
  }

  private struct State {
    /// The segments by their file descriptors.
    var segments: [Ticket: Segment] = [:]
    /// The segment to which each nation's entries go. Nations have their own, because one may be unreachable for long.
    var open: [Nation: Ticket] = [:]
    var marker: Ticket?
    var isFailing: Bool = false
  }

  private static let label: [UInt8] = Array("quartet access journal".utf8)
  private static let entriesPerSegment: Int = 1_000
  private static let segmentSuffix: String = ".accesses"
  private static let markerSuffix: String = ".running"

  private let directory: String
  private let boot: String
  private let cipher: SIVCipher?
  private let report: @Sendable (String) -> Void
  private let state: Mutex<State> = Mutex(State())

  /// - Parameters:
  ///   - keys: entries are encrypted with a key derived from the index keys, which outlast a rotation.
  ///   - boot: differs after each start of the machine.
  package init(
    in directory: String, keys: IndexKeys, boot: String? = nil, report: @escaping @Sendable (String) -> Void = { _ in }
  ) {
    self.directory = directory
    self.boot = boot ?? BootID.text
    self.report = report
    cipher = SIVCipher(key: SIVCipher.derive(SIVCipher.keyBytes, from: keys.digest(of: Self.label).bytes, label: "key"))
  }

  deinit {
    for descriptor in state.withLock({ Array($0.segments.keys) }) { Glibc.close(descriptor) }
  }

  /// Takes over the files of ended processes, and records that this one is running.
  func recover() -> Recovery {
    var recovery: Recovery = Recovery()
    state.withLock { state in
      for name in (try? LocalFiles.names(in: directory)) ?? []
      where name.hasSuffix(Self.segmentSuffix) || name.hasSuffix(Self.markerSuffix) {
        let path: String = "\(directory)/\(name)"
        guard let ticket = lock(path, flags: O_RDONLY) else { continue }
        let (entries, isWhole) = read(ticket, named: name)
        recovery.entries += entries.map { ($0.access, $0.at, ticket) }
        if !isWhole { recovery.gaps.append(ticket) }
        state.segments[ticket] = Segment(path: path, outstanding: entries.count + (isWhole ? 0 : 1))
        removeIfStored(ticket, &state)
      }
      state.marker = create("\(boot).\(Identifier.random().hex)\(Self.markerSuffix)", &state)
      guard let marker = state.marker else { return }
      state.segments[marker]?.outstanding = 1
      try? LocalFiles.syncDirectory(directory)
    }
    return recovery
  }

  /// Records that this process has ended in order. Its waiting entries stay for the next one.
  package func close() {
    state.withLock { state in for descriptor in state.segments.keys { fsync(descriptor) } }
    release([state.withLock { $0.marker.take() }])
  }

  /// Returns nil if the entry could not be kept.
  func add(_ access: Access, at time: WallTime) -> Ticket? {
    guard let sealed = cipher?.encrypt(access.json(at: time).serialized(), associated: Self.label) else { return nil }
    let line: [UInt8] = Array(Base64.encode(sealed).utf8) + [0x0A]
    let nation: Nation = access.subject.nation
    return state.withLock { state in
      guard let ticket = state.open[nation] ?? create(Identifier.random().hex + Self.segmentSuffix, &state) else {
        return nil
      }
      let code: Int32 = LocalFiles.writeAll(line, to: ticket)
      state.segments[ticket]?.written += 1
      let hasRoom: Bool = code == 0 && state.segments[ticket].map { $0.written < Self.entriesPerSegment } == true
      state.open[nation] = hasRoom ? ticket : nil
      guard code == 0 else {
        noteFailure(code, &state)
        removeIfStored(ticket, &state)
        return nil
      }
      state.isFailing = false
      state.segments[ticket]?.outstanding += 1
      return ticket
    }
  }

  /// Gives up these entries.
  /// - Parameter isStored: if true, later entries go to a new segment, so that a restart repeats few stored ones.
  func release(_ tickets: [Ticket?], isStored: Bool = true) {
    state.withLock { state in
      for case let ticket? in tickets {
        state.segments[ticket]?.outstanding -= 1
        if isStored || state.segments[ticket]?.outstanding == 0 {
          state.open = state.open.filter { $0.value != ticket }
        }
        removeIfStored(ticket, &state)
      }
    }
  }

  private func removeIfStored(_ ticket: Ticket, _ state: inout State) {
    guard let segment = state.segments[ticket], segment.outstanding == 0 else { return }
    unlink(segment.path)
    Glibc.close(ticket)
    state.segments[ticket] = nil
  }

  private func create(_ name: String, _ state: inout State) -> Ticket? {
    mkdir(directory, 0o700)
    let path: String = "\(directory)/\(name)"
    guard let ticket = lock(path, flags: O_WRONLY | O_CREAT | O_EXCL) else {
      noteFailure(errno, &state)
      return nil
    }
    state.segments[ticket] = Segment(path: path, outstanding: 0)
    return ticket
  }

  private func lock(_ path: String, flags: Int32) -> Ticket? {
    let descriptor: Int32 = open(path, flags | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { return nil }
    if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { return descriptor }
    Glibc.close(descriptor)
    return nil
  }

  private func noteFailure(_ code: Int32, _ state: inout State) {
    guard !exchange(&state.isFailing, with: true) else { return }
    report("access log entries cannot be kept in '\(directory)', so a crash would lose them: \(SystemText.error(code))")
  }

  private func read(_ descriptor: Int32, named name: String) -> (entries: [(access: Access, at: WallTime)], Bool) {
    // A killed process has lost nothing that it wrote, unless the machine stopped too.
    if name.hasSuffix(Self.markerSuffix) { return ([], name.hasPrefix("\(boot).")) }
    guard let bytes = try? LocalFiles.contents(descriptor, named: name, limit: 64 << 20) else { return ([], false) }
    let lines: [ArraySlice<UInt8>] = bytes.split(separator: 0x0A)
    let entries: [(access: Access, at: WallTime)] = lines.compactMap { line in
      guard let sealed = Base64.decode(String(decoding: line, as: UTF8.self)),
        let plain = cipher?.decrypt(sealed, associated: Self.label), let json = try? JSONValue(parsing: plain),
        let access = Access(json), let time = json["at"]?.int64
      else { return nil }
      return (access, WallTime(milliseconds: time))
    }
    return (entries, entries.count == lines.count)
  }
}

extension Access {
  fileprivate func json(at time: WallTime) -> JSONValue {
    var (patient, encounter): (ResourceID?, ResourceID?)
    switch subject {
    case .patient(let id, _): patient = id
    case .encounter(let id, _): encounter = id
    case .everybody: break
    }
    return .object(present: [
      "at": .integer(time.milliseconds), "nation": .string(subject.nation.description),
      "patient": .text(patient?.description), "encounter": .text(encounter?.description), "user": .string(agent.user),
      "role": .string(agent.role), "organisation": .string(agent.organisation), "software": .string(agent.software),
      "name": .text(agent.displayName), "session": .text(agent.session), "signer": .text(agent.sessionSigner),
      "shown": .string(shown), "purpose": .string(purpose), "break-glass": .text(breakGlass),
      "unchecked": isUnchecked ? true : nil, "refused": isRefused ? true : nil, "certificate": .text(certificate),
      "types": .array(types.map { .string($0) }),
    ])
  }

  fileprivate init?(_ json: JSONValue) {
    func text(_ name: String) -> String { json[name]?.string ?? "" }
    guard let nation = Nation(text("nation")) else { return nil }
    var subject: Subject = .everybody(nation)
    if let id = ResourceID(text("patient")) { subject = .patient(id, near: nation) }
    if let id = ResourceID(text("encounter")) { subject = .encounter(id, near: nation) }
    var agent: Agent = Agent(
      user: text("user"), role: text("role"), organisation: text("organisation"), software: text("software"))
    agent.displayName = json["name"]?.string
    agent.session = json["session"]?.string
    agent.sessionSigner = json["signer"]?.string
    self.init(to: subject, by: agent, shown: text("shown"), purpose: text("purpose"))
    breakGlass = json["break-glass"]?.string
    isUnchecked = json["unchecked"] == true
    isRefused = json["refused"] == true
    certificate = json["certificate"]?.string
    types = Set(json.elements("types").compactMap(\.string))
  }
}
