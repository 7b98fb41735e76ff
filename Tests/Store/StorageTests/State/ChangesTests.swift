import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetStorage
import QuartetWire
import Testing

@Suite("Changes of a state in order")
struct ChangesTests {
  /// Two changes in each of the revisions 2 to 5, a deletion among them.
  private func state(_ kind: StateKind) throws -> any StateStore {
    let genesis = LogScript.genesis
    let state = try kind.make(StateHeader(founding: genesis.groups[0], of: genesis))
    for number in UInt64(2)...5 {
      let revision = Revision(number)
      var effects = [put(0, UInt8(number), revision)]
      if number == 4, let replaced = try state.head(Key([2])) {
        effects.append(.delete(ordinal: 1, key: Key([2]), replaced: replaced))
      } else {
        effects.append(put(1, 100 + UInt8(number), revision))
      }
      var header = state.header
      header.applied = number
      try state.begin()
      try state.apply(effects, revision: revision)
      header.absorb(effects, revision: revision)
      try state.commit(header)
    }
    return state
  }

  private func put(_ ordinal: UInt32, _ key: UInt8, _ revision: Revision) -> StateEffect {
    .put(
      ordinal: ordinal, key: Key([key]), value: Value([key]), createRevision: revision, version: 1, replaced: nil)
  }

  @Test("come in whole revisions, as many as are asked for at least", arguments: StateKind.allCases)
  func pages(_ kind: StateKind) throws {
    let state = try state(kind)
    let reader = try state.makeReader()
    func changes(after revision: UInt64, _ limit: Int) throws -> [[UInt64]] {
      try reader.changes(after: Revision(revision), limit: limit).map {
        [$0.revision.rawValue, UInt64($0.ordinal), UInt64($0.key.bytes[0]), $0.value == nil ? 0 : 1]
      }
    }
    #expect(try changes(after: 0, 1) == [[2, 0, 2, 1], [2, 1, 102, 1]])
    #expect(try changes(after: 2, 3) == [[3, 0, 3, 1], [3, 1, 103, 1], [4, 0, 4, 1], [4, 1, 2, 0]])
    #expect(try changes(after: 4, 99) == [[5, 0, 5, 1], [5, 1, 105, 1]])
    #expect(try changes(after: 5, 99) == [])
    state.close()
  }
}
