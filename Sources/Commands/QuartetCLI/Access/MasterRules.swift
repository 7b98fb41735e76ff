import Glibc
import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetOperating
import QuartetSystem

/// The master copy of the rules file. It lies beside the cluster file, so that a command for one cluster never changes
/// the rules of another.
struct MasterRules {
  /// One command's change, computed from the file's rules. It must use nothing that a node has said.
  typealias Edit = (ControlRows) throws -> [ControlRows.Change]

  let path: String
  /// False for `quartet dev`, whose servers read the master copy itself.
  private let needsDeploying: Bool
  private let console: Console

  init(at path: String, needsDeploying: Bool, console: Console) {
    self.path = path
    self.needsDeploying = needsDeploying
    self.console = console
  }

  init(beside found: ClusterDiscovery.Found, console: Console) {
    let stem: String = found.path.hasSuffix(".json") ? String(found.path.dropLast(".json".count)) : found.path
    self.init(
      at: "\(stem).rules.json", needsDeploying: found.cluster.nodes.allSatisfy { $0.serve == nil }, console: console)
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

  /// Saves the changes, in a new file if there is none.
  func start(with changes: [ControlRows.Change]) throws {
    let before: ApprovedRules = exists ? try Self.read(path) : ApprovedRules()
    let after: ApprovedRules = try before.applying(changes)
    if after != before { try replace(before, with: after) }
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
    guard before.serial > 0, needsDeploying else { return }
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
      if let master = try masterRules() { try master.update(edit) } else { warnOfMissingRules() }
    } catch {
      console.warn(
        "the rules file lacks this change. Fix this, and repeat the command: \(CommandFailure(error).message)")
    }
  }

  /// Throws if the cluster has TLS, and this machine has no master rules file. Added access would not work at the FHIR
  /// servers, and a renewed token would lose both its secrets there.
  func requireMasterRules() throws {
    guard try masterRules() == nil, try credentials() != nil else { return }
    let path: String = MasterRules(beside: try findCluster(), console: console).path
    throw CommandFailure(
      .notApplied, "noMasterRules",
      "nothing was changed, because the master rules are not at '\(path)'. Use the machine that has them, or fetch a "
        + "FHIR server's copy with 'quartet-deploy rules'. If there is no copy, run 'quartet rules export'")
  }

  private func warnOfMissingRules() {
    guard (try? credentials()) != nil else { return }
    console.warn(
      "this machine has no master rules, so a compromised node could undo this. Repeat the command where they are")
  }

  /// Runs `body`, which changes the cluster's access rules, and makes the same change in the master rules file.
  func withClient<Result>(
    approving change: RulesChange, _ body: (QuartetClient, ClusterFile) async throws -> Result
  ) async throws -> Result {
    guard let master = try masterRules() else {
      if case .addition = change { try requireMasterRules() }
      let result: Result = try await withClient(body)
      warnOfMissingRules()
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
