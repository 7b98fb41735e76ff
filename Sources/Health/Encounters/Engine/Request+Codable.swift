import QuartetBase

/// Lets a service store a request before its first attempt. ``isNew`` is not stored, because a request that is read
/// back may have been sent.
extension Request: Codable {
  private struct Fields: Codable {
    let id: Identifier
    let correlation: Identifier
    let agent: Agent
    let at: Instant
    let isFromPaper: Bool
    let deadlineNanoseconds: Int64
    let expectedVersion: UInt64?
  }

  public init(from decoder: any Decoder) throws {
    let stored = try Fields(from: decoder)
    self.init(
      stored.id, by: stored.agent, at: stored.at, correlation: stored.correlation,
      deadline: Interval(nanoseconds: stored.deadlineNanoseconds), expecting: stored.expectedVersion)
    isFromPaper = stored.isFromPaper
  }

  public func encode(to encoder: any Encoder) throws {
    try Fields(
      id: id, correlation: correlation, agent: agent, at: at, isFromPaper: isFromPaper,
      deadlineNanoseconds: deadline.nanoseconds, expectedVersion: expectedVersion
    ).encode(to: encoder)
  }
}
