import Glibc
import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetLogging
import QuartetNetwork
import QuartetOperating
import QuartetServe
import QuartetSystem

/// Reloads the files of `quartet serve`, and logs any problems with them.
struct ServerFileReloader: Sendable {
  private let server: FHIRServer
  private let settings: FHIRServer.Settings
  private let log: LogWriter
  /// The key file to reload. Nil for the development keys, and for a pipe, which can be read only once.
  private let keyPath: String?
  /// The hash of the key file when it was last loaded, used to detect a change.
  private var keysInUse: Digest?
  private var https: ServerHTTPS?
  private var openID: OpenIDFiles?
  private let client: QuartetClient
  /// The cluster file to reload. Nil without TLS, and for a pipe.
  private let clusterPath: String?
  private var refused: QuartetClient.RefusedSuppliers
  /// The rules file to reload. Nil without one, and for a pipe.
  private let rulesPath: String?
  private var rules: ApprovedRules?

  init(
    _ server: FHIRServer, _ settings: FHIRServer.Settings, _ invocation: Invocation, _ found: ClusterDiscovery.Found,
    _ client: QuartetClient, rulesPath: String?, https: ServerHTTPS?, openID: OpenIDFiles?, log: LogWriter
  ) {
    self.client = client
    clusterPath = settings.credentials != nil && Self.isRegularFile(found.path) ? found.path : nil
    refused = found.cluster.refused
    self.rulesPath = rulesPath.flatMap { Self.isRegularFile($0) ? $0 : nil }
    rules = settings.rules
    self.https = https
    self.openID = openID
    self.log = log
    self.server = server
    self.settings = settings
    keyPath = IndexKeyFile.path(in: invocation).flatMap { Self.isRegularFile($0) ? $0 : nil }
  }

  /// Reloads the files every second, and logs each new warning. It uses its own thread, because a disk read may hang.
  func keepReloading() throws {
    _ = try WorkerThread(name: "files") {
      var files = self
      var told: [String] = []
      // Wrong dates are left out here, because the expiry warnings below report them.
      for problem in https?.problems ?? [] where problem.kind != .dates { log.write(LogLine(.warning, "\(problem)")) }
      if !refused.isEmpty { logRefused() }
      logRules()
      while true {
        var warnings: [String] = files.reloadRefused() + files.reloadCertificates() + files.reloadKeys()
        warnings += files.reloadOpenID() + files.reloadRules() + [server.rulesWarning].compactMap(\.self)
        warnings += server.expiryWarnings
        for warning in warnings where !told.contains(warning) { log.write(LogLine(.warning, warning)) }
        told = warnings
        sleep(1)
      }
    }
  }

  /// Reloads the cluster file's refused suppliers. On failure, the previous list stays in use and a warning is returned.
  private mutating func reloadRefused() -> [String] {
    guard let clusterPath else { return [] }
    do {
      let file = try ClusterFile(parsing: try LocalFiles.contents(of: clusterPath, limit: ClusterFile.sizeMax))
      guard file.refused != refused else { return [] }
      refused = file.refused
      client.refuse(refused)
      logRefused()
      return []
    } catch {
      let problem: String = CommandFailure(error).message
      return ["cannot reload '\(clusterPath)', so the list of refused suppliers stays as it was: \(problem)"]
    }
  }

  private func logRefused() {
    let names: String = refused.names.isEmpty ? "none" : refused.labels.sorted().joined(separator: ", ")
    log.write(LogLine(.info, "refused suppliers: \(names); refused keys: \(refused.keys.count)"))
  }

  /// Reloads the rules file if it has changed. On failure, the previous rules stay in use and a warning is returned.
  private mutating func reloadRules() -> [String] {
    guard let rulesPath else { return [] }
    do {
      let bytes: [UInt8] = try LocalFiles.contents(of: rulesPath, limit: ApprovedRules.sizeMax)
      guard bytes != rules?.bytes else { return [] }
      let loaded: ApprovedRules = try ApprovedRules(parsing: bytes)
      rules = loaded
      server.reload(loaded)
      logRules()
      return []
    } catch {
      return ["cannot reload '\(rulesPath)', so the previous rules stay in use, and a restart would fail: \(error)"]
    }
  }

  private func logRules() {
    if let rules { log.write(LogLine(.info, "the rules file in use has serial \(rules.serial)")) }
  }

  /// Reloads the certificates. If one fails to load, the previous one stays in use and a warning is returned.
  private mutating func reloadCertificates() -> [String] {
    guard let own = settings.credentials else { return [] }
    var warnings: [String] = []
    func attempt(_ reload: () throws -> Void) {
      do { try reload() } catch {
        warnings.append("cannot reload a certificate, so the previous one stays in use: \(error)")
      }
    }
    attempt { try own.reload() }
    attempt {
      if try https?.reload() == true { log.write(LogLine(.info, "reloaded the web certificate")) }
    }
    return warnings
  }

  /// Reloads the key file if it has changed. On failure, the previous keys stay in use and a warning is returned.
  private mutating func reloadKeys() -> [String] {
    guard let keyPath else { return [] }
    do {
      let bytes = try IndexKeyFile.contents(of: keyPath, isSecret: settings.credentials != nil)
      let digest = Digest(of: bytes)
      guard digest != keysInUse else { return [] }
      let isComplete = try server.addKeys(of: try IndexKeyFile.read(bytes, keyPath))
      let rest = isComplete ? "" : ", but removing or reordering entries of 'data' needs a restart"
      if keysInUse != nil { log.write(LogLine(.info, "reloaded the key file '\(keyPath)'\(rest)")) }
      keysInUse = digest
      return []
    } catch let misfit as KeyFileError {
      return ["cannot reload the key file, so the previous keys stay in use: '\(keyPath)' \(misfit)"]
    } catch {
      return ["cannot reload the key file, so the previous keys stay in use: \(CommandFailure(error).message)"]
    }
  }

  private mutating func reloadOpenID() -> [String] {
    let previous: Digest? = openID?.settingsHash
    if openID?.reload() == true, let openID {
      server.reload(openID.settings)
      if openID.settingsHash != previous { log.write(LogLine(.info, "reloaded the settings in '\(openID.path)'")) }
    }
    return server.openIDWarnings
  }

  static func isRegularFile(_ path: String) -> Bool {
    var facts = stat()
    return stat(path, &facts) == 0 && facts.st_mode & S_IFMT == S_IFREG
  }
}
