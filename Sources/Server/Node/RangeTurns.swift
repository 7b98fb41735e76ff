import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRights
import QuartetWire

/// Whose ranges are read next: a few of each connection and keyspace at a time, and none while it leaves unread what it was told.
/// Reads of single keys take turns too, while a connection's answers to them are large.
///
/// A range can keep a reader thread busy for a tenth of a second, and its answer can have megabytes. Twenty clients that
/// asked for ranges and never read an answer once took two thirds of everybody else's writes.
struct RangeTurns {
  struct Question: Hashable {
    var token: ClientToken
    var body: ClientRequest.Body
    var asked: Moment
    var caller: Caller?

    /// Whether its caller may be gone by now: see ``ReaderPool/patience``.
    func isOverdue(at now: Moment) -> Bool { now - asked > ReaderPool.patience }
  }

  enum Turn: Hashable {
    case now
    /// It is handed out by ``answered(_:bytes:unread:)`` or ``drained(_:)``.
    case later
    /// Too many wait already.
    case never
  }

  /// Bytes that may wait for a connection to read them, with what its ranges under way will add as far as can be told.
  static let unreadMax = 512 << 10
  /// Bytes of large answers that a connection may have unsent. Half as many may be under way for single keys.
  static let unsentMax = 16 << 20
  /// The bytes from which an answer is large. All the smaller ones that a keyspace can have under way fit in memory.
  static let largeBytes = 8 << 10
  /// Ranges of a connection that may wait.
  static let waitingMax = 1_024
  /// Ranges of a connection under way at once: of one whose answers are small, and of one that had none yet.
  private static let runningMax = 64
  private static let runningAtFirst = 2

  /// Ranges that wait for one another. Where a keyspace has no leader, its linearizable ranges are under way for a second
  /// each: neither those of other keyspaces nor stale ones may stand behind them.
  private struct Line {
    struct Name: Hashable {
      var keyspace: String
      var isStale: Bool
      /// A gateway's callers share its connection.
      var forwardedFor = ""
      var isWide = true

      init(_ question: Question) {
        switch question.body {
        case .read(let name, let request):
          keyspace = name
          isStale = request.consistency != .linearizable
          forwardedFor = request.forwardedFor
          isWide = request.query.isWide
          // Anybody else could get more lines by making up names.
          if let caller = question.caller, caller.principal.kind != .node { forwardedFor = "" }
        case .changes(let name, _, let consistency):
          keyspace = name
          isStale = consistency != .linearizable
        default: preconditionFailure("only read requests can be queued")
        }
      }
    }

    var running = 0
    var waiting: [Question] = []
  }

  private struct Connection {
    private var lines: [Line.Name: Line] = [:]
    /// By request number; a client that gives a number twice harms nobody but itself.
    private var running: [UInt64: (line: Line.Name, count: Int)] = [:]
    private var waiting = 0
    /// What an answer has, about; nil before the first.
    private var answerBytes: Int?
    /// The same for reads of single keys.
    private(set) var rowBytes = 0
    private var unread = 0

    private func hasTurn(_ line: Line, _ name: Line.Name) -> Bool {
      let ranges = answerBytes.map { min(max(unreadMax / max($0, 1), 1), runningMax) } ?? runningAtFirst
      return unread <= unreadMax && line.running < (name.isWide ? ranges : unsentMax / 2 / max(rowBytes, largeBytes))
    }

    /// The line is not held while it is changed, or each change would copy it.
    private func isNext(_ name: Line.Name) -> Bool {
      let line = lines[name, default: Line()]
      return line.waiting.isEmpty && hasTurn(line, name)
    }

    mutating func ask(_ question: Question) -> Turn {
      let name = Line.Name(question)
      let isFirst = isNext(name)
      // The lines of a gateway's other callers keep some places, however many one of them has taken.
      guard isFirst || waiting + (lines[name]?.waiting.count ?? 0) < 2 * waitingMax else { return .never }
      guard isFirst else {
        lines[name, default: Line()].waiting.append(question)
        waiting += 1
        return .later
      }
      begin(question, name)
      return .now
    }

    private mutating func begin(_ question: Question, _ name: Line.Name) {
      lines[name, default: Line()].running += 1
      running[question.token.number, default: (name, 0)].count += 1
    }

    mutating func answered(_ number: UInt64, _ bytes: Int?, _ unread: Int) -> [Question] {
      guard let (name, count) = running[number] else {
        if let bytes { rowBytes = max(bytes, rowBytes) }
        return []
      }
      running[number] = count > 1 ? (name, count - 1) : nil
      lines[name, default: Line()].running -= 1
      self.unread = unread
      if let bytes, name.isWide { answerBytes = max(bytes, (answerBytes ?? 0) / 2) }
      if let bytes, !name.isWide { rowBytes = max(bytes, rowBytes / 8 * 7) }
      return next(name)
    }

    mutating func drained() -> [Question] {
      unread = 0
      return lines.keys.flatMap { next($0) }
    }

    private mutating func next(_ name: Line.Name) -> [Question] {
      var begun: [Question] = []
      while let line = lines[name], begun.count < line.waiting.count, hasTurn(line, name) {
        begun.append(line.waiting[begun.count])
        begin(begun[begun.count - 1], name)
      }
      waiting -= begun.count
      lines[name, default: Line()].waiting.removeFirst(begun.count)
      // Whatever names a client thinks up, none stays.
      if let line = lines[name], line.running <= 0, line.waiting.isEmpty { lines[name] = nil }
      return begun
    }
  }

  private var connections: [UInt64: Connection] = [:]

  /// Whether a request may read many rows, or is likely to have a large answer.
  func takesTurns(_ body: ClientRequest.Body, on connection: UInt64) -> Bool {
    switch body {
    case .read(_, let request):
      request.query.isWide || connections.index(forKey: connection).map { connections.values[$0].rowBytes > Self.largeBytes } == true
    // A watch has a line of its own.
    case .changes: body.wait <= .zero
    default: false
    }
  }

  /// A client asks for a range.
  mutating func ask(_ question: Question) -> Turn {
    connections[question.token.connection, default: Connection()].ask(question)
  }

  /// A client was answered, whatever it had asked.
  /// - Parameters:
  ///   - bytes: of the answer to a read; nil for a refusal, which tells nothing of how large answers are.
  ///   - unread: bytes that wait for the connection to take them, these included.
  /// - Returns: ranges whose turn it is.
  mutating func answered(_ token: ClientToken, bytes: Int?, unread: Int) -> [Question] {
    if let bytes, bytes > Self.largeBytes, connections.index(forKey: token.connection) == nil {
      connections[token.connection] = Connection()
    }
    // Every reply comes here, and changing a value through `dictionary[key]?` allocates.
    guard let index = connections.index(forKey: token.connection) else { return [] }
    return connections.values[index].answered(token.number, bytes, unread)
  }

  /// A connection has taken nearly everything that waited for it.
  /// - Returns: ranges whose turn it is.
  mutating func drained(_ connection: UInt64) -> [Question] { connections[connection]?.drained() ?? [] }

  mutating func closed(_ connection: UInt64) { connections[connection] = nil }
}
