import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import Synchronization

/// Records what callers are shown, and keeps restricted records from those who give no reason.
final class Oversight: Sendable {
  /// It writes with the server's own rights, because a reader may have no right to write.
  let log: AccessLog<GuardedKeyspace>
  let guardsRestricted: Bool
  private let openings: Atomic<Int> = Atomic(0)

  /// Neither the check nor the record of a broken glass holds up an answer for longer.
  static let patience: Interval = .seconds(1)

  init(_ cluster: GuardedStore, guardsRestricted: Bool) {
    log = AccessLog(cluster)
    self.guardsRestricted = guardsRestricted
  }

  /// How often a restricted record was opened with a reason.
  var breakGlassCount: Int { openings.load(ordering: .relaxed) }

  /// Notes the accesses. Those with a reason are stored before this returns, if their nation answers.
  func record(_ accesses: [Access]) async {
    let opened = accesses.filter { log.note($0) && $0.breakGlass != nil }
    guard !opened.isEmpty else { return }
    openings.add(opened.count, ordering: .relaxed)
    // What is not stored by then goes on waiting.
    try? await log.flush(Array(Set(opened.map(\.subject.nation))), timeout: Self.patience)
  }
}

extension Call {
  /// The reason for which the caller may see restricted records. It is nil unless those are guarded.
  var breakGlass: String? { oversight?.guardsRestricted == true ? text(ofHeader: "x-break-glass") : nil }

  func access(to subject: Access.Subject, shown: String) throws(Problem) -> Access {
    Access(to: subject, by: try agent(), shown: shown, purpose: text(ofHeader: "x-purpose") ?? "")
  }

  /// A browser can send other letters than ASCII only in percent-encoding.
  private func text(ofHeader name: String) -> String? {
    guard let text = request.headers[name] else { return nil }
    let decoded = HTTPRequest(method: .get, path: "/", query: "text=" + text.replacing("+", with: "%2B")).queryItems
    let words = (decoded?.count == 1 ? decoded?[0].value : nil) ?? text
    return words.allSatisfy(\.isWhitespace) ? nil : words
  }
}
