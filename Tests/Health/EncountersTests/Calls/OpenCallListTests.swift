import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetTesting
import QuartetWire
import Testing

@Suite("The list of a service's other open calls")
struct OpenCallListTests {
  @Test("A call whose tasks cannot be read again is not shown with its remembered state")
  func failedReread() async throws {
    let ward = Ward()
    var list = OpenCallList()
    func states() async throws -> [OpenCallList.State] {
      try await list.refresh(of: Ward.service111, besides: [], in: ward.store.context.within(.seconds(600)))
      return list.rows.map(\.state)
    }
    try await ward.openCall()
    #expect(try await states() == [.nothingWaiting])
    ward.keyspace(.england).intercept { call in
      guard case .read(.range(let query)) = call else { return .normal }
      return query.range.start.bytes.starts(with: "ix/enc/".utf8) ? .refused : .normal
    }
    #expect(try await states() == [.unread])
    ward.keyspace(.england).intercept(nil)
    #expect(try await states() == [.nothingWaiting])
  }
}
