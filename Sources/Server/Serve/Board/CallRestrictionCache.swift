import QuartetBase
import QuartetClient
import QuartetEncounters
import Synchronization

/// Caches which calls on a board belong to unrestricted patients. A call counts as restricted until it has been checked.
/// A new call gets one brief check before it is shown, and all other checks run in the background.
final class CallRestrictionCache: Sendable {
  /// The tasks whose calls are restricted, or have not been checked yet.
  struct PossiblyRestrictedTasks: Sendable {
    let ids: Set<String>
    let nation: Nation
  }

  private struct RestrictionCheck {
    var at: ContinuousClock.Instant?
    var isUnrestricted: Bool = false
  }

  private static let checksPerSecondMax: Int = 16
  private static let checkAgeMax: Duration = .seconds(10)

  private static let firstCheckTimeout: Interval = .milliseconds(200)

  private let nation: Nation
  private let checks: Mutex<[Access.Subject: RestrictionCheck]> = Mutex([:])

  init(in nation: Nation) { self.nation = nation }

  /// Returns the tasks that are not known to be unrestricted, and makes `calls` the set to check in the background.
  /// - Parameter calls: the encounter of each task that the board shows.
  func tasks(among calls: [String: ResourceID], in store: StoreContext) async
    -> PossiblyRestrictedTasks
  {
    let subjects = calls.mapValues { Access.Subject.encounter($0, near: nation) }
    let new = checks.withLock { checks in
      let new = Set(subjects.values).subtracting(checks.keys)
      checks = Dictionary(uniqueKeysWithValues: Set(subjects.values).map { ($0, checks[$0] ?? RestrictionCheck()) })
      return Set(new.prefix(Self.checksPerSecondMax))
    }
    let found = await store.within(Self.firstCheckTimeout).restrictions(of: new)
    return checks.withLock { checks in
      for (subject, restriction) in found where restriction == .unrestricted { checks[subject]?.isUnrestricted = true }
      return PossiblyRestrictedTasks(
        ids: Set(subjects.filter { checks[$1]?.isUnrestricted != true }.keys), nation: nation)
    }
  }

  func keepChecking(in store: StoreContext) async {
    while (try? await Task.sleep(for: .seconds(1))) != nil { await checkOldest(in: store) }
  }

  func checkOldest(in store: StoreContext) async {
    let now = ContinuousClock.now
    let ages = checks.withLock { $0.mapValues { $0.at.map { now - $0 } ?? .seconds(Int32.max) } }
    let due = ages.filter { $1 > Self.checkAgeMax }.sorted { $0.value > $1.value }.prefix(Self.checksPerSecondMax)
    let found = await store.within(.seconds(5)).restrictions(of: Set(due.map(\.key)))
    checks.withLock { checks in
      for (subject, restriction) in found {
        checks[subject]?.at = now
        // Keep the previous result if the check fails. Otherwise the telephone numbers would vanish from the printout
        // during an outage, just when it is needed.
        if restriction != .unchecked { checks[subject]?.isUnrestricted = restriction == .unrestricted }
      }
    }
  }
}
