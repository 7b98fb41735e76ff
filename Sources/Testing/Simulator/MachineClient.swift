import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetRights
import QuartetWire

/// A client that runs the production client machine: several calls at a time over connections that break.
final class MachineClient {
  var machine: ClientMachine
  /// How many calls it has under way at once.
  let width: Int
  /// At home in every keyspace.
  let isRoaming: Bool
  var calls: [UInt64: ClientCall] = [:]
  /// Connections by the machine's own names of its links.
  var connections: [UInt64: UInt64] = [:]
  /// Which node each link that is being made goes to. A process that is gone leaves attempts behind, and the next one calls
  /// its links by the same names.
  var dials: [UInt64: Int] = [:]
  /// The nodes that relay some of those links.
  var relays: [UInt64: Int] = [:]
  var nextTick = Moment.never
  /// The clock that the machine is given.
  var clock = NodeClock(at: .zero, reading: .zero)
  /// Set while the process is paused. Its clock runs on, and its events wait.
  var pause: (until: Moment, events: [ClientEvent])?
  /// Draws the clock and the pauses, so that they do not change the world's other draws.
  var aside: SplitMix64
  /// Whom the nodes take it for. Without one, they run as without TLS.
  var caller: Caller?
  /// The bytes a second that its link carries towards the nodes, and when it has carried all that it was given.
  var uplink: (rate: Int, freeAt: Moment)?
  /// It takes the results instead of the world, for a test that makes the calls itself.
  var onFinish: ((UInt64, Result<ClientReply, CallFailure>) -> Void)?

  init(
    addresses: [String], nation: Nation, width: Int, isRoaming: Bool, sessionTimeToLive: Interval, seed: UInt64
  ) {
    var configuration = ClientConfiguration(
      addresses: addresses, nation: nation.description, timeout: .seconds(6), sessionTimeToLive: sessionTimeToLive)
    // No node runs on a client's machine.
    configuration.machine = .max
    machine = ClientMachine(configuration, seed: seed)
    aside = SplitMix64(seed: seed, stream: 1)
    self.width = width
    self.isRoaming = isRoaming
  }

  /// In true time.
  var deadline: Moment { pause?.until ?? clock.moment(of: machine.readDeadline()) }

  /// Returns when a request has crossed the uplink.
  func departure(of request: ClientRequest, at now: Moment) -> Moment {
    guard let (rate, freeAt) = uplink, case .propose(_, let command) = request.body else { return now }
    let end: Moment = max(freeAt, now) + Interval(nanoseconds: Int64(command.count * 1_000_000_000 / rate))
    uplink = (rate, end)
    return end
  }

  static func address(_ node: NodeID) -> String { "client-of-\(node.name)" }

  /// What the machine is asked; nil for what it does by itself.
  static func call(_ call: ClientCall, _ wish: Wish, keyspace: String, timeout: Interval) -> Call? {
    switch call.body {
    case .openSession, .closeSession: return nil
    case .read(let request): return Call(.read(keyspace: keyspace, request, node: nil), timeout: timeout)
    case .transaction, .compact:
      guard let body = call.commandBody(timeToLive: .zero) else { return nil }
      let write = Write(
        body, request: wish.request, keepFor: wish.keepFor, correlation: Identifier(high: 0, low: call.id),
        resending: wish.manner == .once ? .once : .inSession)
      return Call(.write(keyspace: keyspace, write), timeout: timeout)
    }
  }
}

extension ClientMachine {
  /// Mutating, so that asking an object's property does not copy all of it.
  fileprivate mutating func readDeadline() -> Moment { deadline }
}

/// A connection of a client to a node: ordered both ways, and gone as a whole.
struct ClientConnection {
  var client: Int
  /// As the client's machine calls it.
  var link: UInt64
  var node: Int
  var incarnation: Int
  /// The node that relays it, if any.
  var relay: Int?
  /// Something of it was lost on the way: nothing passes any more, and neither end is told.
  var isDead = false
  var lastToNode = Moment.zero
  var lastToClient = Moment.zero
}
