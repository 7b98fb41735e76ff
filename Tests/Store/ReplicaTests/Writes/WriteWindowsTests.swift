import QuartetBase
import Testing

@testable import QuartetReplica

@Suite struct WriteWindowsTests {
  @Test("Waiting writes have a limit for each caller, and one for all callers that spares those with little")
  func waitingBytes() {
    var windows = WriteWindows()
    let command = [UInt8](repeating: 0, count: 1 << 20)
    let held = (UInt64(1)...6).map { connection in
      let client = ClientToken(connection: connection, number: 1)
      let owner = WriteWindows.Owner(requester: Requester(name: nil, client), isWide: true)
      let write = WriteWindows.Write(client: client, command: command, caller: nil, arrived: .zero)
      return (0..<200).count { _ in windows.hold(write, of: owner) } * command.count
    }
    #expect(held[0] == WriteWindows.waitingBytesMax && held[1] == held[0])
    #expect(held.reduce(0, +) == WriteWindows.allWaitingBytesMax)

    let client = ClientToken(connection: 7, number: 1)
    let small = WriteWindows.Write(client: client, command: [1], caller: nil, arrived: .zero)
    let isHeld = windows.hold(small, of: WriteWindows.Owner(requester: Requester(name: nil, client), isWide: true))
    #expect(isHeld)
  }
}
