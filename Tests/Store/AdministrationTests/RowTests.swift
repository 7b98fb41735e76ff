import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetTopology
import Testing

@Suite("Control rows")
struct RowTests {
  private static let store = "00000000-0000-0001-0000-000000000002"
  private static let node =
    #"{"store":"\#(store)","replaced":["00000000-0000-0001-0000-000000000001"],"supplier":"B","nation":"wales","#
    + #""labels":{"building":"x"},"client":"10.1.3.2:7400","peer":"10.1.3.2:7401","http":"","state":"member","zone":1.50}"#
  private static let group =
    #"{"members":[{"replica":2,"node":"wales-1","store":"\#(store)","role":"voter","a":null},"#
    + #"{"replica":6,"node":"wales-2","store":"\#(store)","role":"learner"}],"accepted":["node wales-1","supplier B"],"#
    + #""a":{"z":1,"b":2},"b":[]}"#
  private static let next = #"{"replica":7,"since":"x"}"#
  private static let name = NodeID("wales-1")!

  private static func again(_ kind: Int, _ bytes: [UInt8]) throws(RowError) -> [UInt8] {
    switch kind {
    case 0: try NodeRow(name, from: bytes).bytes
    case 1: try GroupRow(from: bytes).bytes
    default: try NextReplicaRow(from: bytes).bytes
    }
  }

  @Test("Rows come back byte for byte, with the members of newer programs")
  func roundTrip() throws {
    for (kind, text) in [Self.node, Self.group, Self.next].enumerated() {
      #expect(String(decoding: try Self.again(kind, Array(text.utf8)), as: UTF8.self) == text)
    }
  }

  @Test("Changed rows keep the members of newer programs")
  func changed() throws {
    let next = try NextReplicaRow(from: Array(Self.next.utf8)).following()
    #expect(String(decoding: next.bytes, as: UTF8.self) == #"{"replica":8,"since":"x"}"#)
    let node = try NodeRow(Self.name, from: Array(Self.node.utf8))
    let new = try node.replacing(with: Identifier(high: 1, low: 3))
    #expect(new.replaced == [Identifier(high: 1, low: 1), Identifier(high: 1, low: 2)])
    #expect(new.others == node.others)
    #expect(throws: RowError.self) { try new.replacing(with: node.store) }
  }

  @Test("Whatever the order and the blanks, a row has one form")
  func oneForm() throws {
    let text = #" { "since":"x", "replica" : 7 } "#
    #expect(try NextReplicaRow(from: Array(text.utf8)).bytes == Array(Self.next.utf8))
    let member = { (replica: Int) in
      #"{"role":"voter","store":"\#(Self.store)","node":"n\#(replica)","replica":\#(replica)}"#
    }
    let (one, other) = (#"{"members":[\#(member(1)),\#(member(2))]}"#, #"{"members":[\#(member(2)),\#(member(1))]}"#)
    #expect(try GroupRow(from: Array(one.utf8)).bytes == GroupRow(from: Array(other.utf8)).bytes)
  }

  @Test("Damaged rows are refused or read as something that has one form")
  func damaged() throws {
    var refused = 0
    for (kind, text) in [Self.node, Self.group, Self.next].enumerated() {
      let bytes = Array(text.utf8)
      for place in bytes.indices {
        for change in [UInt8(ascii: "0"), UInt8(ascii: "\""), UInt8(ascii: "}"), 0xFF] {
          var damaged = bytes
          damaged[place] = change
          do throws(RowError) {
            let form = try Self.again(kind, damaged)
            #expect(try Self.again(kind, form) == form)
          } catch { refused += 1 }
        }
        #expect(throws: RowError.self) { try Self.again(kind, Array(bytes[..<place])) }
      }
    }
    #expect(refused > 1_000)
  }

  @Test("Errors name the member")
  func errors() {
    func error(_ kind: Int, _ text: String, _ old: String, _ new: String) -> String? {
      let parts = text.split(separator: old, maxSplits: 1, omittingEmptySubsequences: false)
      guard parts.count == 2 else { return "'\(old)' is not in the row" }
      do throws(RowError) {
        _ = try Self.again(kind, Array((parts[0] + new + parts[1]).utf8))
        return nil
      } catch { return error.description }
    }
    #expect(error(0, Self.node, #""nation":"wales","#, "") == "'nation' is missing")
    #expect(error(0, Self.node, "wales", "mars") == "'nation' must be one of the four nations")
    #expect(error(0, Self.node, #"{"building":"x"}"#, "1") == "'labels' must be an object")
    #expect(error(0, Self.node, "000000000001\"]", "000000000002\"]") == "a data directory is named twice")
    #expect(error(0, Self.node, "10.1.3.2:7400", "10.1 3.2")?.hasPrefix("'client' must be an address") == true)
    #expect(error(1, Self.group, "voter", "learner") == "the group must have at least one voter")
    #expect(error(1, Self.group, "voter", "departing") == "'role' must be voter, learner or witness")
    #expect(error(1, Self.group, #""replica":6"#, #""replica":2"#) == "replica 2 is named twice")
    #expect(error(1, Self.group, "wales-2", "wales-1") == "node wales-1 is named twice")
    #expect(error(2, Self.next, "7", "0")?.hasPrefix("'replica' must be a replica id") == true)
    #expect(error(2, Self.next, "7", "7.0")?.hasPrefix("'replica' must be a replica id") == true)
  }

  @Test("Keys and rows belong together")
  func keys() {
    for key in [ControlKey.node(Self.name), .group(keyspace: "system"), .nextReplica] {
      #expect(ControlKey(key.key) == key)
      #expect(ControlKey.range.contains(key.key))
    }
    #expect(ControlKey("c/later/x") == nil)
    #expect(ControlKey("c/node/No such name") == nil)
    #expect(ControlKey(Key(Array("c/group/".utf8) + [0xFF])) == nil)
  }
}
