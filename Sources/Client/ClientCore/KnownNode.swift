import QuartetBase

/// What the client knows of one node, and its connection to it.
struct KnownNode: Sendable {
  enum State: Sendable {
    case down
    case connecting
    /// Connected; the hello is not answered yet.
    case greeting
    case ready
  }

  struct Relay: Sendable {
    /// The client address of the node that relays.
    let address: String
    let since: Moment
    var isInUse = false
  }

  /// Set if this entry is a relayed connection to the node.
  var relay: Relay?
  /// The position of the node's relayed entry, once it has needed one.
  var relayedEntry: Int?
  /// Where it is tried next, or was found.
  private(set) var address: String
  /// Tried in turn with ``address`` until the node answers at one of them.
  private var otherAddress: String?
  /// Where the client was told to look, or first learnt of it. Invariant: it is ``address`` or ``otherAddress``.
  private var firstAddress: String
  /// Empty until it has answered or a map has named it.
  var name: String
  var nation: String
  /// The holder of the certificate that the present connection has shown. Nil without TLS.
  var certificate: Principal?
  /// The supplier of the last certificate that it has shown.
  var source = Source.local
  /// Empty until a map or a certificate has named it.
  private(set) var supplier = ""
  var state = State.down
  /// The protocol version of the present connection, once it is ready.
  var version: UInt16 = 0
  /// When the present attempt began, and whether its TCP connection stands.
  var dialled = Moment.zero
  var isReached = false
  /// The node has sent part of its TLS handshake, so its process is not frozen.
  var hasAnsweredHandshake = false
  /// The last attempt got a TCP connection, but no answer to its greeting.
  var hasFailedHandshake = false
  /// A map has said that it is working through a queue of handshakes, which holds until then.
  var busyUntil = Moment.zero
  /// The present attempt, unless `down`.
  var link = LinkID(0)
  /// In a row, without a greeting answered in between.
  var failures = 0
  /// When something was last heard on the present connection.
  var lastHeard = Moment.zero
  /// Numbers of requests on the present connection, in the order sent; some are answered.
  var sent: [UInt64] = []
  /// How many of `sent` are not answered.
  var live = 0
  var backlog = LinkBacklog()
  var isWatched = false
  var isAskedForMap = false
  var askedForMapAt = Moment.zero
  var latency = RecentLatency()
  /// It has been silent beyond the wait of a watch's question, so others are asked who leads.
  var holdsTooLong = false
  /// It let a request wait too long and has said nothing since: others are tried first.
  var isSuspect = false
  /// When the node's silence began. It is up to date only while `isSuspect` is true.
  var silentSince = Moment.zero
  /// It could not answer a read: others are tried first until then. A relayed entry is not dialled until then.
  var avoidUntil = Moment.zero
  var avoidance = Interval.zero
  /// Why there is no connection.
  var problem = "not connected yet"
  /// The last attempt failed because of a certificate.
  var wasRefused = false
  /// The last attempt showed the certificate of a supplier that this client refuses.
  var isOfRefusedSupplier = false
  /// The newest attempt in which its machine was not reached, and whether that was the last one to end.
  var unreachableLink: LinkID?
  var wasUnreachable = false
  /// The keyspaces of which its last map names no leader, by position.
  var leaderless: [Int] = []
  /// Its last map on the present connection names the leader of some keyspace.
  var namesLeader = false
  /// Its last map on the present connection shows that it belongs to no cluster.
  var isBlank = false
  /// The cluster that it named last; zero until it names one.
  var cluster = Identifier.zero
  /// It belongs to another cluster: it gets nothing but questions about itself.
  var isForeign = false
  /// Another entry has its name, and gets what is meant for that name.
  var isRetired = false
  /// A caller has asked for the machine at its address.
  var isAskedByAddress = false
  /// The address that its last map lists for itself, if that map names no leader.
  var listedWhileLeaderless: String?

  init(address: String, name: String = "", nation: String = "") {
    self.address = address
    firstAddress = address
    self.name = name
    self.nation = nation
  }

  /// A map names `listed` for it. Nodes move; but what a map names may be out of this client's reach, so the first address
  /// is not given up for it.
  mutating func noteListed(_ listed: String) {
    guard state == .down, listed != address, listed != otherAddress else { return }
    address = listed
    otherAddress = firstAddress
  }

  /// Takes a map's word for the supplier only if the certificate agrees, or if there is none.
  mutating func noteSupplier(listedAs listed: String) {
    let certified = certificate?.supplier
    supplier = certified.flatMap { $0 == Principal.label(ofSupplier: listed) ? nil : $0 } ?? listed
  }

  /// Gives up these addresses. An entry that is left without one is retired, and a later map may list the node anew.
  mutating func forget(addresses: Set<String>) {
    let kept = [address, otherAddress].compactMap(\.self).filter { !addresses.contains($0) }
    guard let next = kept.first else {
      (isRetired, isAskedByAddress) = (true, false)
      return
    }
    if !kept.contains(firstAddress) { firstAddress = next }
    (address, otherAddress) = (next, kept.dropFirst().first)
  }

  mutating func turnToOtherAddress() {
    guard let other = otherAddress else { return }
    otherAddress = address
    address = other
  }

  /// Another node answers at the present address. False if there is no other one to go to.
  mutating func leaveAddress() -> Bool {
    guard let other = otherAddress else { return false }
    address = other
    firstAddress = other
    otherAddress = nil
    return true
  }

  /// Two machines may have one name, so an entry that is asked by its address stays connected even if it is retired.
  var wantsConnection: Bool { !isRetired || isAskedByAddress }
  var isSilent: Bool { state == .ready ? isSuspect : wasUnreachable }
  /// Its machine has refused or ended the last attempt, so waiting longer would not help.
  var isTurningAway: Bool { state != .ready && failures > 0 && !wasUnreachable }
  var isConnectingFirstTime: Bool { (state == .connecting || state == .greeting) && failures == 0 }
  var carriesWrites: Bool { isUsable || (relay?.isInUse == true && !isForeign) }
  var isUsable: Bool { state == .ready && !isForeign && !isRetired }
}
