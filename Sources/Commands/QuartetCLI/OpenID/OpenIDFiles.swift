import Glibc
import QuartetBase
import QuartetServe
import QuartetSystem
import QuartetTopology

/// Loads the OpenID Connect settings of `quartet serve` and the issuers' keys, and reloads them when they change.
struct OpenIDFiles: Sendable {
  private struct FileVersion: Equatable {
    let contents: Result<[UInt8], FileProblem>
    let written: WallTime

    init(_ path: String) {
      var status = stat()
      written = stat(path, &status) == 0 ? WallTime(milliseconds: Int64(status.st_mtim.tv_sec) * 1_000) : .zero
      contents = Result { () throws(FileProblem) in try LocalFiles.contents(of: path, limit: JSONWebKeySet.bytesMax) }
    }
  }

  let path: String
  private let hasOtherServers: Bool
  private(set) var settings: OpenIDSettings
  /// The hash of the settings file that is in use.
  private(set) var settingsHash: Digest?
  private var loadedVersions: [String: FileVersion] = [:]

  /// Throws if the settings are invalid. Unusable keys are only a warning, because a server must be able to start, and
  /// accept sessions, while a provider is down.
  init(_ path: String, hasOtherServers: Bool) throws(CommandFailure) {
    self.path = path
    self.hasOtherServers = hasOtherServers
    settings = try Self.settings(in: path)
    reload()
  }

  static func settings(in path: String) throws(CommandFailure) -> OpenIDSettings {
    try settings(in: FileVersion(path), at: path)
  }

  private static func settings(in file: FileVersion, at path: String) throws(CommandFailure) -> OpenIDSettings {
    do {
      return try OpenIDSettings(parsing: file.contents.get(), directory: LocalFiles.directory(of: path))
    } catch let error as SettingsError {
      throw .badData("'\(path)' is invalid: " + error.problems.map(\.description).joined(separator: ". "))
    } catch {
      throw CommandFailure(error)
    }
  }

  /// Returns false if no file has changed.
  @discardableResult
  mutating func reload() -> Bool {
    guard loadedVersions.isEmpty || loadedVersions.contains(where: { FileVersion($0.key) != $0.value }) else {
      return false
    }
    let previous: [OpenIDSettings.Issuer] = settings.issuers
    let file = FileVersion(path)
    loadedVersions = [path: file]
    settings.warnings = []
    do {
      settings = try Self.settings(in: file, at: path)
      settingsHash = try? Digest(of: file.contents.get())
    } catch {
      settings.warnings.append(
        "cannot reload the OpenID Connect settings, so the previous ones stay in use: \(error.message)")
    }
    if !settings.proxies.isEmpty, !hasOtherServers {
      settings.warnings.append(
        "the board bypasses 'proxies', so list every server with --other-server, including this one")
    }
    for (index, issuer) in settings.issuers.enumerated() {
      settings.issuers[index] = loadingKeys(of: issuer, previous: previous.first { $0.url == issuer.url } ?? issuer)
    }
    return true
  }

  private mutating func loadingKeys(of issuer: OpenIDSettings.Issuer, previous: OpenIDSettings.Issuer)
    -> OpenIDSettings.Issuer
  {
    var issuer: OpenIDSettings.Issuer = issuer
    let file = FileVersion(issuer.keysPath)
    loadedVersions[issuer.keysPath] = file
    do {
      issuer.keys = try JSONWebKeySet(parsing: file.contents.get(), of: issuer.url)
      issuer.keysWritten = file.written
    } catch {
      issuer.keys = previous.keys
      issuer.keysWritten = previous.keysWritten
      let cause: String = error is FileProblem ? "\(error)" : "'\(issuer.keysPath)' \(error)"
      let effect: String = issuer.keys.count == 0 ? "its tokens are refused" : "the previous ones stay in use"
      settings.warnings.append(
        "cannot load an issuer's keys, so \(effect): \(cause). Run 'quartet oidc refresh \(path)'")
    }
    return issuer
  }
}
