package import QuartetBase
import QuartetClient
package import QuartetModel
import Synchronization

/// Chooses between the key file named by `QUARTET_INDEX_KEYS` and the public development keys, for an `EncounterStore`
/// that uses TLS and was given no keys.
///
/// Earlier releases ignored that variable, so a program built with one may already have written to its cluster with the
/// development keys. To keep such a program working, the development keys are chosen if a nation's stored key
/// fingerprint matches them. The choice is made once, before the first read or write.
final class DefaultKeys: Sendable {
  static let variable: String = "QUARTET_INDEX_KEYS"

  private let path: String
  private let keyspaces: [any KeyValueStore]
  private let chosen: Mutex<IndexKeys?> = Mutex(nil)

  /// - Parameter keyspaces: in the order of `Nation.allCases`.
  init(file path: String, for keyspaces: [any KeyValueStore]) {
    self.path = path
    self.keyspaces = keyspaces
  }

  /// Returns the chosen keys. Success is cached but failure is not, so a repaired key file takes effect without a
  /// restart.
  func keys(timeout: Interval) async throws(QuartetError) -> IndexKeys {
    if let keys = chosen.withLock({ $0 }) { return keys }
    let keys: IndexKeys = try choose(for: try await seals(timeout: min(timeout / 4, .seconds(1))))
    return chosen.withLock { chosen in
      chosen = chosen ?? keys
      return chosen ?? keys
    }
  }

  private func choose(for seals: [Nation: Value]) throws(QuartetError) -> IndexKeys {
    if seals.contains(where: { IndexKeys.isDevelopmentSeal($0.value, of: $0.key) }) { return .development }
    let keys: IndexKeys
    do { keys = try IndexKeys(path: path) } catch { throw refusal("cannot be used: \(error)") }
    // Reject the key file only if it matches no nation's key fingerprint (`seals`), so that a wrong fingerprint in one
    // nation does not stop work in the other nations.
    let misfits: [String] = seals.compactMap { keys.misfit(with: $0.value, at: Keys.indexKeys, of: $0.key) }
    if misfits.count == seals.count, let misfit = misfits.min() { throw refusal(misfit) }
    return keys
  }

  private func refusal(_ cause: String) -> QuartetError {
    QuartetError(
      code: .wrongDataKeys, outcome: .notApplied, message: "the key file \(path) (\(Self.variable)) \(cause)")
  }

  /// Returns the stored key fingerprints of the reachable nations. Fingerprints rarely change, so it falls back to a
  /// stale read if a nation has no quorum.
  private func seals(timeout: Interval) async throws(QuartetError) -> [Nation: Value] {
    let options = ReadOptions(timeout: timeout)
    let answers = await Set(Nation.allCases).results { [keyspaces] nation -> Result<Value?, QuartetError>? in
      let keyspace: any KeyValueStore = keyspaces[Int(nation.rawValue) - 1]
      return await Self.seal(in: keyspace, options)
    }
    var seals: [Nation: Value] = [:]
    var failures: [QuartetError] = []
    for (nation, answer) in answers {
      do throws(QuartetError) { seals[nation] = try answer.get() } catch { failures.append(error) }
    }
    if failures.count == answers.count, let failure = failures.first { throw failure }
    return seals
  }

  private static func seal(in keyspace: some KeyValueStore, _ options: ReadOptions) async -> Result<
    Value?, QuartetError
  > {
    if let reply = try? await keyspace.get(Keys.indexKeys, options: options) { return .success(reply.value?.value) }
    do {
      let reply = try await keyspace.stale(maxAge: AbsenceWatch.staleAgeMax).get(Keys.indexKeys, options: options)
      return .success(reply.staleValue?.value)
    } catch {
      return .failure(error)
    }
  }
}

extension IndexKeys {
  /// What to do about a cluster that is bound to the development keys.
  package static let developmentAdvice: String =
    "store no real patients, and see 'The cluster has the development keys' in RECOVERY.md"

  package static func isDevelopmentSeal(_ stored: Value, of nation: Nation) -> Bool {
    (try? RowCipher(development, of: nation).open(stored, at: Keys.indexKeys))?.bytes == development.seal
  }
}

extension EncounterWarning {
  static func developmentKeys(in nation: Nation) -> EncounterWarning {
    EncounterWarning(
      .developmentKeys,
      "this client was given no keys, so it has bound '\(nation)' to the public development keys, "
        + "without encryption: "
        + IndexKeys.developmentAdvice)
  }
}
