import QuartetBase

/// Counts partly received request bodies per sender, to enforce limits on their number and size. Only the server's
/// thread uses it.
final class UnfinishedBodies {
  enum Sender: Hashable {
    /// Used when the server cannot identify its callers. Only the limit on the total applies.
    case anyone
    case unproven
    case proven(Principal)
  }

  /// The partly received body of one connection.
  struct Body {
    let sender: Sender
    var bytes: Int
    /// ``UploadTurns`` bounds such bodies, so their bytes count only towards the total.
    var hasTurn: Bool
  }

  private static let crowded = HTTPRefusal(
    .serviceUnavailable, "too many requests are being sent at once; try again later")
  static let overShare = HTTPRefusal(
    .serviceUnavailable, "this caller is sending too many requests at once; finish those first, and try again")
  private static let overAllowance = HTTPRefusal(
    .serviceUnavailable,
    "callers without a valid certificate or token have too many uploads in progress; authenticate, and try again")

  private let limits: HTTPLimits
  private var held: [Sender: HTTPLimits.Bodies] = [:]
  private var bytes: Int = 0

  init(limits: HTTPLimits) { self.limits = limits }

  func add(_ body: Body) {
    var own = held[body.sender] ?? HTTPLimits.Bodies(count: 0, bytes: 0)
    own.count += 1
    if !body.hasTurn { own.bytes += body.bytes }
    held[body.sender] = own
    bytes += body.bytes
  }

  func remove(_ body: Body) {
    guard var own = held[body.sender] else { preconditionFailure("a body was removed that was never added") }
    own.count -= 1
    if !body.hasTurn { own.bytes -= body.bytes }
    held[body.sender] = own.count == 0 ? nil : own
    bytes -= body.bytes
  }

  /// Checks the limits after `add`. Returns the error with which to reject the body, or nil if it is within them.
  func refusal(of body: Body) -> HTTPRefusal? {
    guard let own = held[body.sender] else { return nil }
    let isSmall = body.bytes <= limits.smallAnswerBytes
    func exceeds(count: Int, bytes: Int) -> Bool { own.count > count || own.bytes > bytes && !isSmall }

    switch body.sender {
    case .anyone: break
    case .unproven:
      let allowance = limits.unfinishedOfUnproven
      return exceeds(count: allowance.count, bytes: allowance.bytes) ? Self.overAllowance : nil
    case .proven:
      let share = limits.unfinishedOfCaller
      let bytesMax: Int = max(share.bytes, limits.bodyBytesMax)
      if !body.hasTurn, exceeds(count: share.count, bytes: bytesMax) { return Self.overShare }
    }
    let admitted = bytes - (held[.unproven]?.bytes ?? 0)
    return admitted > limits.unfinishedBytesMax && !isSmall ? Self.crowded : nil
  }
}
