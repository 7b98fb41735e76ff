import QuartetEncounters
import Synchronization

/// Records whether a command's answer lacks something. A reading command then exits with 75, so that a script does not
/// take a part for the whole.
final class AnswerGaps: Sendable {
  private static let codes: [EncounterWarning.Code] = [.archived, .beingErased, .partialList, .unchecked]
  private let found: Atomic<Bool> = Atomic(false)

  var isEmpty: Bool { !found.load(ordering: .relaxed) }

  func note() { found.store(true, ordering: .relaxed) }

  func note(_ warnings: [EncounterWarning]) {
    if warnings.contains(where: { Self.codes.contains($0.code) }) { note() }
  }
}
