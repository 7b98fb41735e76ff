package import QuartetBase
import QuartetClient
package import QuartetModel

/// The keys of an `EncounterStore` that was given none.
enum DefaultKeys: Sendable {
  /// Without TLS, a cluster is on loopback, and holds no real patients.
  case development
  case named(IndexKeys)
  /// Every request fails with this error.
  case missing(QuartetError)

  /// - Parameter name: the value of `$QUARTET_INDEX_KEYS`.
  init(usesTLS: Bool, name: String?) {
    guard usesTLS else {
      self = .development
      return
    }
    guard let name = name?.unlessBlank else {
      self = .missing(.keysNeeded)
      return
    }
    do {
      self = .named(name == IndexKeys.developmentName ? .development : try IndexKeys(path: name))
    } catch {
      self = .missing(.wrongKeys("the key file \(name) (\(IndexKeys.variable)) cannot be used: \(error)"))
    }
  }
}

extension IndexKeys {
  /// The environment variable that names the key file.
  package static let variable = "QUARTET_INDEX_KEYS"
  /// The word that, in place of a file's name, asks for ``development``.
  package static let developmentName = "development"

  /// What to do about a cluster that is bound to the development keys.
  package static let developmentAdvice: String =
    "store no real patients, and see 'The cluster has the development keys' in RECOVERY.md"

  package static func isDevelopmentSeal(_ stored: Value, of nation: Nation) -> Bool {
    (try? RowCipher(development, of: nation).open(stored, at: Keys.indexKeys))?.bytes == development.seal
  }
}

extension QuartetError {
  static let keysNeeded = wrongKeys(
    "a cluster with TLS needs keys: pass IndexKeys(file:) as 'secrets'. "
      + "For a cluster without real patients, pass .development")

  static func wrongKeys(_ message: String) -> QuartetError {
    QuartetError(code: .wrongDataKeys, outcome: .notApplied, message: message)
  }
}
