import QuartetHTTP
import Testing

@testable import QuartetGateway

/// A ticket that nobody uses any more gives its place back, in optimised builds before the end of its scope: each test holds
/// its own for as long as they count.
@Suite struct AdmissionTests {
  @Test("Places and bytes are given back once, by leaving or by letting go")
  func givenBack() throws {
    let admission = Admission(requestsMax: 2, bytesMax: 100)
    let first = try #require(admission.enter(bytes: 60))
    #expect(admission.enter(bytes: 50) == nil)
    var second = admission.enter(bytes: 40)
    #expect(second != nil)
    #expect(admission.enter(bytes: 0) == nil)
    withExtendedLifetime(second) {}
    second = nil
    #expect(admission.load == (1, 60))
    #expect(first.charge(40))
    #expect(!first.charge(1))
    #expect(admission.load == (1, 101))
    first.leave()
    first.leave()
    #expect(admission.load == (0, 0))
  }

  @Test("One caller holds half of the places and of the bytes at most")
  func caller() throws {
    let admission = Admission(requestsMax: 8, bytesMax: 100)
    let held = (0..<8).compactMap { _ in admission.enter(for: "booking", bytes: 10) }
    #expect(held.count == 4 && admission.enter(for: "dispatch", bytes: 10) != nil)
    held[0].leave()
    #expect(admission.enter(for: "booking", bytes: 21) == nil && admission.enter(for: "booking", atMost: 3, bytes: 0) == nil)
    #expect(held[1].charge(20) && !held[1].charge(1))
    for ticket in held { ticket.leave() }
    #expect(admission.requests(of: "booking") == 0 && admission.load == (0, 0))
  }

  @Test("One keyspace cannot take the places that the others need")
  func shared() {
    let admission = Admission(requestsMax: 8, bytesMax: 100)
    let stuck = (0..<8).map { _ in admission.enter("wales", bytes: 1) }
    #expect(stuck.count { $0 != nil } == 6)
    let others = (0..<3).map { _ in admission.enter("england", bytes: 1) }
    #expect(others.count { $0 != nil } == 2)
    stuck[0]?.leave()
    #expect(admission.enter("wales", bytes: 1) == nil)
    #expect(admission.enter("scotland", bytes: 1) != nil)
    withExtendedLifetime((stuck, others)) {}
  }

  @Test("A single request is let in however large it is")
  func alone() {
    let admission = Admission(requestsMax: 2, bytesMax: 100)
    let large = admission.enter(bytes: 1_000)
    #expect(large != nil)
    #expect(admission.enter(bytes: 1) == nil)
    withExtendedLifetime(large) {}
  }
}
