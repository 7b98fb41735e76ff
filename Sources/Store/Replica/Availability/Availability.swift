/// The operations that a replica may currently perform, and the reasons for any restrictions.
///
/// Each reason to restrict a replica is a ``Cause``, and ``Cause/denied`` lists the capabilities that it removes. A
/// replica has a capability unless some cause denies it, so ending one cause never lifts another. Raft's own
/// restrictions, such as the rejoin protocol, are part of consensus and stay in `RaftGroup`.
struct Availability: Sendable {
  struct Capability: OptionSet, Sendable {
    let rawValue: UInt8

    /// Campaign and lead.
    static let lead: Capability = Capability(rawValue: 1 << 0)
    static let vote: Capability = Capability(rawValue: 1 << 1)
    /// Send the votes and acknowledgements that Raft has produced.
    static let acknowledge: Capability = Capability(rawValue: 1 << 2)
    /// Exchange any message with peers, or write to backup storage.
    static let communicate: Capability = Capability(rawValue: 1 << 3)
    /// Accept requests of clients.
    static let serve: Capability = Capability(rawValue: 1 << 4)
    /// Apply committed entries to the state file.
    static let apply: Capability = Capability(rawValue: 1 << 5)
    /// Rely on the state file for the node's own work, such as scrubbing.
    static let read: Capability = Capability(rawValue: 1 << 6)
    /// Pass the state on, in snapshots, backups and cluster metadata.
    static let export: Capability = Capability(rawValue: 1 << 7)
  }

  /// A reason to restrict a replica. If several apply, a refused client gets the message of the first in this order.
  enum Cause: UInt16, CaseIterable, Sendable {
    case divergentLog
    case unusableState
    case untrustedLog
    case notMember
    case duplicateProcess
    case digestMismatch
    case lastingDigestMismatch
    case majorityQuarantined
    case installingSnapshot
    case diskFull
    case missingFiles
    case refusedByPeer
    case supersededCluster
    case suspectedRollback

    var denied: Capability {
      switch self {
      case .divergentLog: [.lead, .serve, .read, .export]
      case .unusableState: [.lead, .serve, .apply, .read, .export]
      case .untrustedLog: [.lead, .vote, .serve, .apply, .read, .export]
      case .notMember: [.serve]
      case .duplicateProcess: [.lead, .vote, .acknowledge, .communicate, .serve]
      case .digestMismatch: [.export]
      case .lastingDigestMismatch: [.serve, .export]
      case .majorityQuarantined: [.serve]
      case .installingSnapshot: [.lead, .vote, .apply, .read, .export]
      case .diskFull: [.lead, .vote]
      case .missingFiles: [.lead, .vote, .acknowledge]
      case .refusedByPeer: [.lead, .vote]
      case .supersededCluster: [.lead, .vote]
      case .suspectedRollback: [.acknowledge]
      }
    }
  }

  /// The causes that apply, as a bit set. Availability is computed for every request and message, so it must not
  /// allocate.
  private var causes: UInt16 = 0
  private var denied: Capability = []

  mutating func add(_ cause: Cause, if applies: Bool = true) {
    guard applies else { return }
    causes |= 1 << cause.rawValue
    denied.formUnion(cause.denied)
  }

  func has(_ cause: Cause) -> Bool { causes & (1 << cause.rawValue) != 0 }

  func allows(_ capability: Capability) -> Bool { denied.isDisjoint(with: capability) }

  func firstCause(denying capability: Capability) -> Cause? {
    guard !allows(capability) else { return nil }
    return Cause.allCases.first { has($0) && !$0.denied.isDisjoint(with: capability) }
  }
}
