import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

extension Maker {
  mutating func range() -> KeyRange {
    KeyRange(start: flag() ? key() : Key([]), end: flag() ? key() : nil)
  }

  mutating func query() -> RangeQuery {
    RangeQuery(
      range: range(), revision: revision(), limit: below(Bounds.queryLimitMax), keysOnly: flag(), countOnly: flag(),
      reverse: flag())
  }

  mutating func value() -> Value {
    flag()
      ? Value(bytes())
      : Value(
        format: UInt8(below(256)), codec: UInt8(below(256)), keyID: u32(), digest: digest(), bytes: bytes())
  }

  mutating func row() -> KeyValue {
    KeyValue(
      key: key(), value: flag() ? value() : nil, createRevision: revision(), modRevision: revision(),
      version: counter())
  }

  mutating func historyItem() -> HistoryItem {
    guard flag() else { return HistoryItem(item: row(), isDeletion: false) }
    return HistoryItem(
      item: KeyValue(key: key(), value: nil, createRevision: revision(), modRevision: revision(), version: 0),
      isDeletion: true)
  }

  mutating func request() -> ClientRequest {
    let body: ClientRequest.Body
    switch random.below(13) {
    case 11:
      var query = ChangeQuery(range: range(), after: revision(), through: revision())
      (query.skip, query.limit, query.keysOnly, query.takesCompacted) = (u32(), below(99), flag(), flag())
      (query.wantsPrevious, query.wait) = (flag(), .milliseconds(Int64(below(999))))
      body = .changes(keyspace: text(), query, read().consistency)
    case 12: body = .cut(SupplierCut(supplier: text(), purpose: SupplierCut.Purpose.allCases[below(3)]))
    case 0: body = .hello(ClientHello(versions: versions(), name: text()))
    case 1: body = .propose(keyspace: text(), command: bytes())
    case 2: body = .cluster
    case 3: body = .status
    case 4: body = .identity
    case 5: body = .genesis(bytes())
    case 6:
      body = .digest(
        keyspace: text(),
        DigestQuery(revision: revision(), range: range(), limit: below(Bounds.queryLimitMax), perRow: flag()))
    case 7: body = .transfer(keyspace: text(), to: text())
    default: body = .read(keyspace: text(), read())
    }
    return ClientRequest(number: random.next(), body: body)
  }

  mutating func read() -> ReadRequest {
    let query: ReadRequest.Query
    switch random.below(5) {
    case 0: query = .range(self.query())
    case 1: query = .history(key(), before: revision(), limit: below(Bounds.queryLimitMax))
    case 2: query = .outcome(identifier())
    case 3: query = .rows(list { $0.key() }, revision: revision())
    default: query = .sessionOutcome(session: counter(), sequence: counter())
    }
    var read = ReadRequest(
      consistency: flag() ? .linearizable : .stale(maxAge: interval(), notBefore: revision()), query: query)
    if flag() { (read.confirmedRevision, read.skipsCount) = (revision(), flag()) }
    if read.confirmedRevision > .zero { read.machine = counter() }
    return read
  }

  mutating func readResult() -> ReadResult {
    let value: ReadResult.Value
    switch random.below(4) {
    case 0:
      value = .range(RangeResult(items: list { $0.row() }, more: flag(), count: below(1 << 40)))
    case 1:
      var items = list { $0.historyItem() }
      for place in items.indices where flag() { items[place].stamp = stamp() }
      value = .history(items, more: flag())
    case 2:
      value = .outcome(
        .applied(revision: revision(), succeeded: flag(), logTime: logTime(), result: bytes()))
    default: value = .outcome(.notRemembered)
    }
    return ReadResult(value: value, staleness: flag() ? Staleness(age: interval(), isLeast: flag()) : nil)
  }

  mutating func reply() -> ClientReply {
    let body: ClientReply.Body
    switch random.below(12) {
    case 10: body = .changes(changePage(), readResult().staleness)
    case 11: body = .cut(supplier: text(), keys: list { $0.digest() })
    case 0: body = .hello(version: u16())
    case 1: body = .applied(result: bytes(), logTime: logTime())
    case 2: body = .cluster(clusterMap())
    case 3: body = .status(status())
    case 4: body = .identity(identity())
    case 5: body = .done
    case 6: body = .digest(digestResult())
    case 7:
      body = .failed(
        Failure(
          code: FailureCode.allCases[below(FailureCode.allCases.count)],
          outcome: Outcome.allCases[below(Outcome.allCases.count)], message: text(), leader: text()))
    default: body = .read(readResult())
    }
    return ClientReply(number: random.next(), header: replyHeader(), body: body)
  }

  mutating func stamp() -> Stamp {
    Stamp(time: WallTime(milliseconds: Int64(u32())), writer: ProvenWriter(name: text(), via: text()))
  }

  mutating func changePage() -> ChangePage {
    var page = ChangePage(through: revision(), compacted: revision())
    page.rows = list {
      let (revision, isPut) = ($0.revision(), $0.flag())
      return StateRow(
        revision: revision, ordinal: $0.u32(), key: $0.key(), value: isPut ? Value($0.bytes()) : nil,
        createRevision: isPut ? revision : .zero, version: isPut ? 1 : 0, stamp: $0.flag() ? $0.stamp() : nil)
    }
    page.compactions = list { Compaction(revision: $0.revision(), target: $0.revision(), stamp: $0.stamp()) }
    (page.skip, page.more) = (u32(), flag())
    (page.previous, page.held) = (page.rows.reversed(), .milliseconds(Int64(below(999))))
    return page
  }

  mutating func replyHeader() -> ReplyHeader {
    ReplyHeader(
      keyspace: text(), revision: revision(), node: text(), nation: text(), cluster: identifier(), term: counter(),
      time: flag() ? WallTime(milliseconds: Int64(bitPattern: random.next())) : nil)
  }

  mutating func digestResult() -> DigestResult {
    DigestResult(
      setHash: digest(), rows: counter(), next: flag() ? key() : nil,
      members: list { DigestResult.Member(key: $0.digest(), member: $0.digest()) }, damaged: list { $0.digest() },
      error: text())
  }

  mutating func clusterNode() -> ClusterMap.Node {
    ClusterMap.Node(
      name: text(), nation: text(), supplier: text(), client: text(), peer: text(), http: text())
  }

  mutating func clusterMap() -> ClusterMap {
    ClusterMap(
      cluster: identifier(), nodes: list { $0.clusterNode() },
      keyspaces: list {
        ClusterMap.Keyspace(name: $0.text(), group: $0.group(), leader: $0.text(), term: $0.counter())
      })
  }

  mutating func identity() -> NodeIdentity {
    NodeIdentity(
      node: text(), nation: text(), supplier: text(), store: identifier(), bootCount: counter(), genesis: bytes())
  }

  mutating func follower() -> NodeStatus.Follower {
    NodeStatus.Follower(
      node: text(), match: counter(), lag: counter(), lastContact: interval(), fsyncAge: interval(), state: text())
  }

  mutating func groupStatus() -> NodeStatus.Group {
    NodeStatus.Group(
      keyspace: text(), group: group(), replica: ReplicaID(counter()), role: text(), leader: text(), term: counter(),
      commit: counter(), applied: counter(), lastIndex: counter(), firstIndex: counter(), durableIndex: counter(),
      base: counter(), compacted: counter(), liveKeys: counter(), sessions: counter(), chainHead: digest(),
      setHash: digest(), lastContact: interval(), followers: list { $0.follower() }, lag: counter(),
      voters: list { $0.text() }, outgoing: list { $0.text() }, quarantine: text(), received: counter(),
      receiving: counter(), rebuilds: counter(), scrubs: counter(), preferred: list { $0.text() }, notHome: text())
  }

  mutating func status() -> NodeStatus {
    var status = NodeStatus(
      node: text(), nation: text(), supplier: text(), version: text(), store: identifier(), cluster: identifier(),
      bootCount: counter(), pid: u32(), uptime: interval(), memory: counter(), diskFree: counter(),
      diskUsed: counter(), isLowOnSpace: flag(), fsyncAge: interval(), fsyncWorst: interval(), sqliteVersion: text(),
      hasWALResetFix: flag(), notServing: text(),
      peers: list {
        NodeStatus.Peer(node: $0.text(), isConnected: $0.flag(), refusal: $0.text(), roundTrip: $0.interval())
      }, groups: list { $0.groupStatus() }, detail: statusDetail())
    status.facts = statusFacts()
    return status
  }

  mutating func statusDetail() -> NodeStatus.Detail {
    var detail = NodeStatus.Detail(
      warnings: list { $0.text() },
      groups: list { NodeStatus.GroupDetail(group: $0.group(), writeRefusal: $0.text(), remembered: $0.counter(), change: $0.text()) })
    detail.controlRevision = Revision(counter())
    detail.members = list { $0.clusterNode() }
    return detail
  }

  private mutating func statusFacts() -> NodeStatus.Facts {
    var facts = NodeStatus.Facts()
    (facts.isDiskFull, facts.isRefusedByCluster) = (flag(), flag())
    facts.replicas = list {
      .init(group: $0.group(), serves: $0.flag(), hasLostEntries: $0.flag(), configurationIndex: $0.counter(), heard: [$0.text()])
    }
    facts.tlsFailures = list { .init(node: $0.text(), cause: $0.flag() ? .other : .revokedKey) }
    return facts
  }

  mutating func genesis() -> Genesis {
    let suppliers = ["arden", "borders"]
    var nodes: [ClusterMap.Node] = []
    var members: [Member] = []
    for place in 0...below(4) {
      let nation = Nation.allCases[below(4)]
      let supplier = suppliers[below(2)]
      let name = "node-\(place)"
      nodes.append(
        ClusterMap.Node(
          name: name, nation: nation.description, supplier: supplier, client: text(), peer: text(), http: text()))
      members.append(
        Member(
          replica: ReplicaID(UInt64(place) + 1), node: NodeID(name)!, store: identifier(), role: .voter,
          nation: nation, supplier: supplier))
    }
    var groups: [Genesis.Group] = []
    for group in [GroupID(1)] + self.groups().filter({ $0 > GroupID(1) }) {
      groups.append(
        Genesis.Group(
          keyspace: "k\(group.rawValue)", group: group, configuration: Configuration(members: members)))
    }
    return Genesis(
      cluster: identifier(), epoch: u32(), createdAt: WallTime(milliseconds: Int64(u32())), featureLevel: u16(),
      nodes: nodes, groups: groups)
  }
}
