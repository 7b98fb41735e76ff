import Glibc
import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetOperating
import QuartetRights
import QuartetSystem

/// The master copy of the rules file. It lies beside the cluster file, so that a command for one cluster never changes
/// the rules of another.
struct MasterRules {
  /// One command's change, computed from the file's rules. It must use nothing that a node has said.
  typealias Edit = (ControlRows) throws -> [ControlRows.Change]

  let path: String
  private let console: Console

  init(beside found: ClusterDiscovery.Found, console: Console) {
    path = (found.path.hasSuffix(".json") ? String(found.path.dropLast(".json".count)) : found.path) + ".rules.json"
    self.console = console
  }

  var exists: Bool { LocalFiles.exists(path) }

  static func read(_ path: String) throws(CommandFailure) -> ApprovedRules {
    let bytes: [UInt8]
    do { bytes = try LocalFiles.contents(of: path, limit: ApprovedRules.sizeMax) } catch { throw CommandFailure(error) }
    do { return try ApprovedRules(parsing: bytes) } catch {
      throw .badData("the rules file '\(path)' cannot be used: \(error)")
    }
  }

  /// Returns the rules that `edit` would give, and throws if they could not be saved.
  func plan(isConfirmed: Bool = true, _ edit: Edit) throws -> (before: ApprovedRules, after: ApprovedRules) {
    let directory: String = LocalFiles.directory(of: path)
    guard access(directory, W_OK) == 0 else { throw FileProblem("write", path) }
    let before: ApprovedRules = try Self.read(path)
    do {
      return (before, try before.applying(try edit(before.metadata), isConfirmed: isConfirmed))
    } catch let error as OperatingError {
      var failure: CommandFailure = CommandFailure(error)
      failure.message =
        "in the rules file, \(failure.message). If it was made on another machine, run 'quartet rules export'"
      throw failure
    }
  }

  /// Saves the change, and names the next step. Returns false if the file had it already.
  @discardableResult
  func update(isConfirmed: Bool = true, _ edit: Edit) throws -> Bool {
    try whileLocked {
      let (before, after) = try plan(isConfirmed: isConfirmed, edit)
      guard after != before else { return false }
      try save(after, replacing: before)
      return true
    }
  }

  /// Saves rules that an administrator has reviewed, unless another command has changed the file meanwhile.
  func replace(_ before: ApprovedRules, with after: ApprovedRules) throws {
    try whileLocked {
      guard try (exists ? Self.read(path) : ApprovedRules()) == before else {
        throw CommandFailure(.notApplied, "conflict", "another command has changed '\(path)': repeat this one")
      }
      try save(after, replacing: before)
    }
  }

  private func save(_ after: ApprovedRules, replacing before: ApprovedRules) throws {
    try LocalFiles.replace(path, with: after.bytes, mode: 0o600)
    guard before.serial > 0 else { return }
    let widens: Bool = !after.metadata.access(beyond: before.metadata).isEmpty
    let consequence: String =
      widens ? "Until then, FHIR servers refuse the added access" : "Until then, a compromised node could undo this"
    console.say("The rules file now has serial \(after.serial). Next, run 'quartet-deploy rules'. \(consequence).")
    for holder in after.metadata.holders(lockedOutBy: before.metadata, at: Clock.wall()) {
      console.warn("\(holder) is locked out of the FHIR servers until you run 'quartet-deploy rules'")
    }
  }

  /// Locks the directory, because a save replaces the file itself.
  private func whileLocked<Result>(_ body: () throws -> Result) throws -> Result {
    let descriptor: Int32 = open(LocalFiles.directory(of: path), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw FileProblem("lock", path) }
    defer { close(descriptor) }
    guard flock(descriptor, LOCK_EX) == 0 else { throw FileProblem("lock", path) }
    return try body()
  }
}

/// A command's own change to the master rules file.
enum RulesChange {
  /// The change may widen access, so the file gets it only after the cluster has accepted it.
  case addition(MasterRules.Edit)
  /// The change only removes access, so the file also gets it if the cluster does not answer.
  case removal(MasterRules.Edit)
}

extension Invocation {
  /// Returns the master rules file of the command's cluster, or nil if it has none.
  func masterRules() throws(CommandFailure) -> MasterRules? {
    let master: MasterRules = MasterRules(beside: try findCluster(), console: console)
    return master.exists ? master : nil
  }

  /// Changes the master rules file, if there is one. A failure is only a warning, so that it cannot stop an isolation.
  func updateRules(_ edit: MasterRules.Edit) {
    do {
      if let master = try masterRules() { try master.update(edit) } else { _ = warnOfUnusedRules() }
    } catch {
      console.warn(
        "the rules file lacks this change. Fix this, and repeat the command: \(CommandFailure(error).message)")
    }
  }

  /// Warns if this directory has a master rules file, but the command was given another description of the cluster.
  /// Returns whether it has warned.
  private func warnOfUnusedRules() -> Bool {
    guard let directory = try? discovery().workingDirectory,
      let usual = try? ClusterDiscovery(workingDirectory: directory).find(),
      case let master = MasterRules(beside: usual, console: console), master.exists
    else { return false }
    console.warn(
      "'\(master.path)' does not get this change, because the command does not use '\(usual.path)'. "
        + "If both mean the same cluster, run 'quartet rules export'")
    return true
  }

  /// Runs `body`, which changes the cluster's access rules, and makes the same change in the master rules file.
  func withClient<Result>(
    approving change: RulesChange, _ body: (QuartetClient, ClusterFile) async throws -> Result
  ) async throws -> Result {
    guard let master = try masterRules() else {
      let (result, hasServers): (Result, Bool) = try await withClient { client, file in
        let result: Result = try await body(client, file)
        let grants: [String: [String]]? = try? await ControlEditor(client).rows.grants
        return (result, grants?.values.contains { $0.contains(Role.serve.name) } == true)
      }
      // The cluster does not record whether its servers use a rules file, so the note is conditional.
      if !warnOfUnusedRules(), hasServers {
        console.say(
          "There is no master rules file here. If the FHIR servers use one, run 'quartet rules export' and "
            + "'quartet-deploy rules' where it is kept.")
      }
      return result
    }
    let result: Result
    let edit: MasterRules.Edit
    switch change {
    case .addition(let addition):
      edit = addition
      _ = try master.plan(edit)
      result = try await withClient(body)
    case .removal(let removal):
      edit = removal
      do { result = try await withClient(body) } catch {
        let failure: CommandFailure = CommandFailure(error)
        guard [.unavailable, .unreachable, .unknown].contains(failure.exit),
          (try? master.update(isConfirmed: false, edit)) == true
        else {
          throw failure
        }
        let message: String =
          "only the rules file has this change for certain. Repeat the command when the cluster answers: "
        throw CommandFailure(.partly, "onlyInRulesFile", message + failure.message, outcome: .unknown)
      }
    }
    do { try master.update(edit) } catch {
      let message: String = "the cluster has this change, but the rules file does not: "
      throw CommandFailure(.partly, "notInRulesFile", message + CommandFailure(error).message, outcome: .applied)
    }
    return result
  }
}
