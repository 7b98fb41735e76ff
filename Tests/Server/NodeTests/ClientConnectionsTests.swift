import QuartetBase
import QuartetNetwork
import Testing

@testable import QuartetNode

@Suite("Connections of clients")
struct ClientConnectionsTests {

  @Test("The one that has left too much unread for longest is known, until it reads or goes")
  func unread() throws {
    let reactor = try Reactor()
    let all = (0..<3).map { _ in reactor.connect(to: .loopback(port: 9), options: ConnectionOptions(outputBytesMax: 1)) }
    func at(_ milliseconds: Int64) -> Moment { Moment(nanoseconds: 1_000_000_000) + .milliseconds(milliseconds) }
    var clients = ClientConnections()
    for connection in all { clients.accepted(connection) }
    #expect(clients.unread(since: at(1_000)) == nil)
    clients.noteUnread(all[1], at: at(10))
    clients.noteUnread(all[0], at: at(20))
    // That it goes on makes it no younger.
    clients.noteUnread(all[1], at: at(30))
    #expect(clients.unread(since: at(9)) == nil)
    #expect(clients.unread(since: at(25)) == all[1])
    clients.noteRead(all[1])
    #expect(clients.unread(since: at(25)) == all[0])
    _ = clients.closed(all[0])
    #expect(clients.unread(since: at(25)) == nil)
  }
}
