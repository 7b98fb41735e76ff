import QuartetBase
import QuartetRaft
import QuartetWire
import Testing

@testable import QuartetNode

@Suite("Round trips to other nodes")
struct RoundTripsTests {
  private let wales = NodeID("wales-1")!
  private func at(_ milliseconds: Int64) -> Moment { Moment(nanoseconds: 1_000_000_000) + .milliseconds(milliseconds) }

  private func beat(_ round: UInt64, group: UInt32 = 2) -> [GroupMessage] {
    let beat = Heartbeat(commit: .zero, round: Round(round), quorumAge: .zero)
    return [
      GroupMessage(
        group: GroupID(group),
        message: Message(from: ReplicaID(1), to: ReplicaID(3), term: Term(2), body: .heartbeat(beat)))
    ]
  }

  private func reply(_ round: UInt64, from replica: UInt64 = 3, group: UInt32 = 2) -> [GroupMessage] {
    let reply = HeartbeatReply(round: Round(round), fsyncAge: .zero)
    return [
      GroupMessage(
        group: GroupID(group),
        message: Message(from: ReplicaID(replica), to: ReplicaID(1), term: Term(2), body: .heartbeatReply(reply)))
    ]
  }

  @Test("The answer to the timed heartbeat ends the measurement, and no other")
  func measured() {
    var trips = RoundTrips()
    #expect(trips.to("wales-1", at: at(0)) == .zero)
    trips.sent(beat(7), to: wales, at: at(0))
    trips.received(reply(6), at: at(3))
    trips.received(reply(7, from: 2), at: at(4))
    trips.received(reply(7, group: 3), at: at(5))
    #expect(trips.to("wales-1", at: at(5)) == .zero)
    trips.received(reply(7), at: at(12))
    #expect(trips.to("wales-1", at: at(12)) == .milliseconds(12))
    // Only one heartbeat per second is timed, so the one at 50 ms is ignored and the one at 1,050 ms is measured.
    trips.sent(beat(8), to: wales, at: at(50))
    trips.received(reply(8), at: at(51))
    #expect(trips.to("wales-1", at: at(51)) == .milliseconds(12))
    trips.sent(beat(28), to: wales, at: at(1_050))
    trips.received(reply(28), at: at(1_058))
    #expect(trips.to("wales-1", at: at(1_058)) == .milliseconds(8))
  }

  @Test("A heartbeat that is lost is followed by another, and what was measured long ago says nothing")
  func lost() {
    var trips = RoundTrips()
    trips.sent(beat(1), to: wales, at: at(0))
    trips.sent(beat(21), to: wales, at: at(1_000))
    trips.received(reply(21), at: at(1_005))
    #expect(trips.to("wales-1", at: at(2_000)) == .milliseconds(5))
    #expect(trips.to("wales-1", at: at(62_000)) == .zero)
  }
}
