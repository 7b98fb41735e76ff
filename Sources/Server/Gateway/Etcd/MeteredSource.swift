import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetModel
import QuartetWire
import Synchronization

/// Charges the rows that one watch buffers to the gateway's memory limit. Each watch buffers its own copy of a
/// revision, so a large revision with many watches needs a bound.
final class MeteredSource: ChangeSource {
  /// The memory that a row needs, as a multiple of its size. It is held in the page, in Base64 and in the output.
  private static let copies: Int = 4

  private let source: any ChangeSource
  private let ticket: Admission.Ticket
  private let held = Mutex<Int>(0)

  init(_ source: any ChangeSource, _ ticket: Admission.Ticket) {
    self.source = source
    self.ticket = ticket
  }

  var name: String { source.name }

  /// Releases the memory charged so far. Call this once the buffered rows have been sent.
  func release() { ticket.release(held.withLock { exchange(&$0, with: 0) }) }

  func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    let reply = try await source.changes(query, options: options)
    let bytes =
      Self.copies
      * (reply.page.rows + reply.page.previous).reduce(0) { $0 + $1.key.bytes.count + ($1.value?.bytes.count ?? 0) }
    held.withLock { $0 += bytes }
    guard ticket.charge(bytes) || bytes == 0 else {
      throw QuartetError(
        code: .tooLarge, outcome: .notApplied,
        message: "the watches on this node are buffering too many rows: "
          + "restart the watch from the revision in this response's header plus one")
    }
    return reply
  }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try await source.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    try await source.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await source.write(command, options: options)
  }
}
