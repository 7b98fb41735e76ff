import QuartetBase
import QuartetModel

extension ClientReply {
  /// Turns an answer with encrypted values into a refusal. Older programs would skip such rows and show an empty queue.
  package mutating func withholdEncryptedValues() {
    guard values.contains(where: { $0?.isEncrypted == true }) else { return }
    let message = "these values are encrypted: upgrade this program"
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
      // A transaction that has written must be told so.
      guard ranges.count == result.responses.count, result.leases.isEmpty else { return [] }
      return ranges.flatMap(\.items).map(\.value)
    default: return []
    }
  }
}
