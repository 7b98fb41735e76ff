import QuartetBase
import QuartetModel
import QuartetReplica
import Testing
import QuartetWire

@testable import QuartetNode

/// What clients that do not read may cost.
@Suite struct RangeTurnsTests {
  private static func question(
    _ number: UInt64, of connection: UInt64 = 1, in keyspace: String = "wales", _ consistency: ReadConsistency = .linearizable
  ) -> RangeTurns.Question {
    let read = ReadRequest(consistency: consistency, query: .range(RangeQuery(range: .all)))
    return RangeTurns.Question(
      token: ClientToken(connection: connection, number: number), body: .read(keyspace: keyspace, read),
      asked: Moment(nanoseconds: 1_000_000_000))
  }

  @Test("a connection that reads nothing has its first ranges answered, and then no more")
  func unread() {
    var turns = RangeTurns()
    var running: [RangeTurns.Question] = []
    for number in 1...500 where turns.ask(Self.question(UInt64(number))) == .now {
      running.append(Self.question(UInt64(number)))
    }
    var answered = 0
    let answer = 300 << 10
    while let question = running.popLast() {
      answered += 1
      running += turns.answered(question.token, bytes: answer, unread: answered * answer)
    }
    #expect((2...4).contains(answered))
    #expect(turns.ask(Self.question(501)) == .later)
    #expect(turns.ask(Self.question(1, of: 2)) == .now, "another connection does not wait for it")

    // It reads at last: everything has its turn, in order, a few at a time.
    var order: [UInt64] = []
    running = turns.drained(1)
    while !running.isEmpty {
      let question = running.removeFirst()
      order.append(question.token.number)
      running += turns.answered(question.token, bytes: answer, unread: 0)
    }
    #expect(order == Array(UInt64(answered + 1)...501))
  }

  @Test("who reads small answers has many ranges under way")
  func small() {
    var turns = RangeTurns()
    #expect(turns.ask(Self.question(1)) == .now)
    #expect(turns.answered(Self.question(1).token, bytes: 500, unread: 500).isEmpty)
    let begun = (2...200).filter { turns.ask(Self.question(UInt64($0))) == .now }.count
    #expect(begun == 64)
  }

  @Test("refusals are no small answers: after many of them large ranges still begin a few at a time")
  func refusals() {
    var turns = RangeTurns()
    for number in 1...100 {
      #expect(turns.ask(Self.question(UInt64(number))) == .now)
      #expect(turns.answered(Self.question(UInt64(number)).token, bytes: nil, unread: 90).isEmpty)
    }
    #expect((101...200).filter { turns.ask(Self.question(UInt64($0))) == .now }.count == 2)
  }

  @Test("more than may wait are refused, and a closed connection is forgotten")
  func refused() {
    var turns = RangeTurns()
    let answers = (1...2_000).map { turns.ask(Self.question(UInt64($0))) }
    #expect(answers.filter { $0 == .later }.count == RangeTurns.waitingMax)
    #expect(answers.last == .never)
    #expect(!Self.question(1).isOverdue(at: Moment(nanoseconds: 1_400_000_000)))
    #expect(Self.question(1).isOverdue(at: Moment(nanoseconds: 1_600_000_000)))
    turns.closed(1)
    #expect(turns.ask(Self.question(1)) == .now)
    #expect(turns.answered(Self.question(9).token, bytes: 10, unread: 10).isEmpty, "an answer to something else")
  }

  @Test("a keyspace that cannot answer keeps neither others nor stale ranges waiting")
  func leaderless() {
    var turns = RangeTurns()
    let begun = (1...10).filter { turns.ask(Self.question(UInt64($0))) == .now }
    #expect(begun.count < 10)
    #expect(turns.ask(Self.question(11, in: "england")) == .now)
    #expect(turns.ask(Self.question(12, .stale(maxAge: .seconds(5), notBefore: .zero))) == .now)
    // One answer lets one of its own line go.
    #expect(turns.answered(Self.question(11).token, bytes: 300 << 10, unread: 0).isEmpty)
    #expect(turns.answered(Self.question(1).token, bytes: 300 << 10, unread: 0).isEmpty == (begun.count > 1))
  }

  @Test("reads of single keys take turns while their answers are large, each caller's by themselves")
  func largeRows() {
    func get(_ number: UInt64, for caller: String) -> RangeTurns.Question {
      var read = ReadRequest(consistency: .linearizable, query: .rows([Key("k")], revision: .zero))
      read.forwardedFor = caller
      return RangeTurns.Question(token: ClientToken(connection: 1, number: number), body: .read(keyspace: "wales", read), asked: .zero)
    }
    var turns = RangeTurns()
    #expect(!turns.takesTurns(get(1, for: "heavy").body, on: 1))
    _ = turns.answered(get(1, for: "heavy").token, bytes: 1 << 20, unread: 0)
    #expect(turns.takesTurns(get(2, for: "heavy").body, on: 1) && !turns.takesTurns(get(2, for: "heavy").body, on: 2))
    #expect((2...2_000).filter { turns.ask(get($0, for: "heavy")) == .now }.count == 8)
    for number in UInt64(3_000)..<3_050 {
      #expect(turns.ask(get(number, for: "light")) == .now)
      _ = turns.answered(get(number, for: "light").token, bytes: 100, unread: 0)
    }
    #expect(!turns.takesTurns(get(1, for: "light").body, on: 1))
  }

  @Test("one key is no range, whatever its bound looks like")
  func wide() {
    func isWide(_ range: KeyRange) -> Bool {
      ReadRequest.Query.range(RangeQuery(range: range)).isWide
    }
    #expect(!isWide(KeyRange(only: Key("a"))))
    #expect(isWide(KeyRange(start: Key("aa"), end: Key([0x7A, 0x7A, 0]))))
    #expect(isWide(.all))
  }
}
