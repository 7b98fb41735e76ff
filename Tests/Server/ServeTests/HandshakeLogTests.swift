import QuartetBase
import QuartetLogging
import QuartetNetwork
import Testing

@testable import QuartetServe

@Suite struct HandshakeLogTests {
  private let log = HandshakeLog()

  private func lines(_ count: Int, at seconds: Int64, cause: (Int) -> String) throws -> [LogLine] {
    try (0..<count).compactMap { number in
      let peer = try Address(parsing: "192.0.2.\(number):1")
      return log.line(for: TLSError(cause(number), isRefusal: true), from: peer, at: .zero + .seconds(seconds))
    }
  }

  @Test("One cause from many addresses is logged once, and later with its count")
  func repeats() throws {
    #expect(
      try lines(200, at: 0) { _ in "why" } == [.init(.warning, "an HTTPS connection from 192.0.2.0 is closed: why")])
    #expect(try lines(200, at: 10) { _ in "why" }.map { $0.text.hasSuffix("last logged: 199)") } == [true])
  }

  @Test("Many causes cannot flood the log either")
  func manyCauses() throws {
    #expect((1...6).contains(try lines(200, at: 0) { "cause \($0)" }.count))
  }
}
