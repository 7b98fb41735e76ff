import QuartetBase
import QuartetModel

extension ClientReply {
  /// Replaces a reply that contains encrypted values with an error, for clients that predate encryption. They would
  /// skip such rows and show an empty queue.
  package mutating func withholdEncryptedValues() {
    guard values.contains(where: { $0?.isEncrypted == true }) else { return }
    let message = "these values are encrypted, and this client is too old to decrypt them: upgrade this program"
    body = .failed(Failure(code: .unsupported, outcome: .notApplied, message: message))
  }

  private var values: [Value?] {
    switch body {
    case .changes(let page, _): return (page.rows + page.previous).map(\.value)
    case .read(let result):
      switch result.value {
      case .range(let found): return found.items.map(\.value)
      case .history(let items, _): return items.map(\.item.value)
      case .outcome: return []
      }
    case .applied(let bytes, _):
      guard case .transaction(let result)? = try? CommandResult(bytes: bytes) else { return [] }
      let ranges = result.responses.compactMap { if case .range(let found) = $0 { found } else { nil } }
      // Withhold only read-only results. If the transaction wrote anything, its client must learn that it was applied.
      guard ranges.count == result.responses.count, result.leases.isEmpty else { return [] }
      return ranges.flatMap(\.items).map(\.value)
    default: return []
    }
  }
}
