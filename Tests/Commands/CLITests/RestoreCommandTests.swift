import QuartetBase
import QuartetOperating
import QuartetWire
import Testing

@testable import QuartetCLI

@Suite("Founding on restored states, and the list of undone requests")
struct RestoreCommandTests {
  private static let keyspaces = ["england", "northern-ireland", "scotland", "system", "wales"]

  /// Each founder has the states of the restore with that number; 0 stands for none.
  private func restoration(_ restores: UInt8..., partial: Int? = nil) throws(OperatingError) -> Restoration? {
    let statuses = zip(MadeUpCluster().view.nodes.compactMap(\.status), restores).enumerated().map { place, pair in
      var status = pair.0
      var facts = NodeStatus.Facts()
      facts.restored = Self.keyspaces.prefix(pair.1 == 0 ? 0 : place == partial ? 4 : 5).map {
        Restoration.Start(keyspace: $0, base: 1 << 32, logTime: .zero, digest: Digest(of: [pair.1]))
      }
      status.detail = NodeStatus.Detail(warnings: [], groups: [])
      status.detail?.facts = facts
      return status
    }
    return try FoundingCheck.restoration(of: statuses)
  }

  @Test("A majority must have all the states of one restore")
  func founders() throws {
    #expect(try restoration(0, 0, 0, 0, 0) == nil && restoration(1, 0, 1, 0, 1)?.holders.count == 3)
    let refusals = [
      #expect(throws: OperatingError.self) { try restoration(1, 0, 0, 0, 1) },
      #expect(throws: OperatingError.self) { try restoration(1, 1, 1, 2, 0) },
      #expect(throws: OperatingError.self) { try restoration(1, 1, 1, 1, 1, partial: 0) },
    ]
    for (refusal, words) in zip(refusals, ["a majority must", "another restored state", "not of all keyspaces"]) {
      #expect(refusal?.message.contains(words) == true)
    }
  }

  @Test("A user's text stays one cell of text")
  func cells() {
    #expect(["a b", "=1+1", " @x", "a,\"b\""].map(UndoneList.cell) == ["a b", "'=1+1", "' @x", "\"a,\"\"b\"\"\""])
    #expect(!UndoneList.cell("a\nb\u{1B}").unicodeScalars.contains { $0.value < 32 })
  }
}
