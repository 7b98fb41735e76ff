import QuartetBase
import QuartetRaft
import QuartetWire

/// A fault of one supplier's nodes that never heals, and that leaves their processes running.
struct PartialFailure {
  enum Thread: CaseIterable {
    case reactor, log, state, snapshot, readers
  }

  enum Kind: Hashable {
    case unreachableForClients
    /// Messages that carry data are dropped. If this affects only traffic between nodes, health probes still succeed.
    case dropsLargeMessages(ofClientsToo: Bool)
    case slow
    case stuck(Thread)

    init(_ random: inout SplitMix64) {
      switch random.below(6) {
      case 0: self = .unreachableForClients
      case 1, 2: self = .dropsLargeMessages(ofClientsToo: random.oneIn(2))
      case 3: self = .slow
      default: self = .stuck(Thread.allCases[random.below(Thread.allCases.count)])
      }
    }

    var fault: FaultKind {
      switch self {
      case .unreachableForClients: .clientPortsClosed
      case .dropsLargeMessages: .largeMessagesDropped
      case .slow: .slowSupplier
      case .stuck: .stuckThread
      }
    }
  }

  let kind: Kind
  let nodes: [Int]
  /// The remaining rounds of client writes and reads. Later rounds detect leadership returning to the faulty nodes.
  var roundsLeft: Int = 3

  func blocks(_ thread: Thread, of node: Int) -> Bool { kind == .stuck(thread) && nodes.contains(node) }

  func closesClientPort(of node: Int) -> Bool { kind == .unreachableForClients && nodes.contains(node) }

  func dropsLargeRequests(from sender: Int, to receiver: Int) -> Bool {
    kind == .dropsLargeMessages(ofClientsToo: true) && nodes.contains(sender) != nodes.contains(receiver)
  }

  func drops(_ request: ClientRequest.Body, from sender: Int, to receiver: Int) -> Bool {
    guard case .propose = request else { return false }
    return dropsLargeRequests(from: sender, to: receiver)
  }

  func drops(_ frame: PeerFrame, from sender: Int, to receiver: Int) -> Bool {
    guard case .dropsLargeMessages = kind, nodes.contains(sender) != nodes.contains(receiver) else { return false }
    if case .snapshot(let snapshot) = frame, case .chunk = snapshot.body { return true }
    return (frame.groupMessages ?? []).contains { message in
      guard case .append(let append) = message.message.body else { return false }
      return append.entries.contains { $0.kind == .command }
    }
  }
}
