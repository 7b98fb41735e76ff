import Foundation
import Testing

@testable import QuartetReplica

struct AvailabilityTests {
  @Test("The Replica page shows the table of causes as the code has it")
  func page() throws {
    let names: [(String, Availability.Capability)] = [
      ("lead", .lead), ("vote", .vote), ("acknowledge", .acknowledge), ("communicate", .communicate),
      ("serve", .serve), ("apply", .apply), ("read", .read), ("export", .export),
    ]
    let page = URL(filePath: #filePath).appending(path: "../../../../Sources/Store/Replica/README.md").standardized
    let rows = try String(contentsOf: page, encoding: .utf8).split(separator: "\n").filter { $0.hasPrefix("| `") }
    let shown = rows.map { $0.dropFirst(2).components(separatedBy: " | ") }.map { [$0[0], $0[2]] }
    let coded = Availability.Cause.allCases.map { cause in
      ["`\(cause)`", names.filter { cause.denied.contains($0.1) }.map(\.0).joined(separator: ", ")]
    }
    #expect(shown == coded)
  }

  @Test("Causes add up, and a refusal names one that denies what was asked")
  func combined() {
    var availability = Availability()
    availability.add(.digestMismatch)
    availability.add(.diskFull)
    availability.add(.notMember, if: false)
    #expect(availability.allows([.serve, .apply]) && !availability.allows([.serve, .vote]))
    #expect(availability.firstCause(denying: .vote) == .diskFull)
    #expect(availability.firstCause(denying: .export) == .digestMismatch)
    #expect(availability.firstCause(denying: .serve) == nil)
  }
}
