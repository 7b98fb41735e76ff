import QuartetBase
import QuartetClient
import QuartetEncounters
import Synchronization

/// Knows which calls on a board are not restricted. It checks beside the board's reads, so that it delays no call.
final class UnrestrictedCalls: Sendable {
  /// The tasks whose calls are restricted, or have not been checked yet.
  struct GuardedTasks: Sendable {
    let ids: Set<String>
    let nation: Nation
  }

  private struct Check {
    var at: ContinuousClock.Instant?
    var isUnrestricted: Bool = false
  }

  private static let checksPerSecondMax: Int = 16
  private static let checkAgeMax: Duration = .seconds(10)

  private let nation: Nation
  private let checks: Mutex<[Access.Subject: Check]> = Mutex([:])

  init(in nation: Nation) { self.nation = nation }

  /// - Parameter calls: the encounter of each task that the board shows. They are checked from now on.
  func tasks(among calls: [String: ResourceID]) -> GuardedTasks {
    let subjects = calls.mapValues { Access.Subject.encounter($0, near: nation) }
    return checks.withLock { checks in
      checks = Dictionary(uniqueKeysWithValues: Set(subjects.values).map { ($0, checks[$0] ?? Check()) })
      return GuardedTasks(ids: Set(subjects.filter { checks[$1]?.isUnrestricted != true }.keys), nation: nation)
    }
  }

  func keepChecking(in store: EncounterStore<some KeyValueStore>) async {
    while (try? await Task.sleep(for: .seconds(1))) != nil { await checkOldest(in: store) }
  }

  func checkOldest(in store: EncounterStore<some KeyValueStore>) async {
    let now = ContinuousClock.now
    let ages = checks.withLock { $0.mapValues { $0.at.map { now - $0 } ?? .seconds(Int32.max) } }
    let due = ages.filter { $1 > Self.checkAgeMax }.sorted { $0.value > $1.value }.prefix(Self.checksPerSecondMax)
    let found = await store.restrictions(of: Set(due.map(\.key)), timeout: .seconds(5))
    checks.withLock { checks in
      for (subject, restriction) in found {
        checks[subject]?.at = now
        // The print needs its telephone numbers just when the cluster does not answer.
        if restriction != .unchecked { checks[subject]?.isUnrestricted = restriction == .unrestricted }
      }
    }
  }
}
