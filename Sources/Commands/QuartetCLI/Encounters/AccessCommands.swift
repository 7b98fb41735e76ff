import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork

extension DeskWords {
  static let purpose: OptionSpec = OptionSpec("--purpose", "TEXT", "Your purpose, for the access log.")
  static let reader: OptionSpec = OptionSpec(
    "--user", "ID", "The reader, for the access log. Default: the current user.")
}

extension EncounterDesk {
  /// Queues an access log entry saying that the command shows this patient's data.
  func noteAccess(to patient: ResourceID?, near nation: Nation? = nil) throws(CommandFailure) {
    guard let patient else { return }
    accesses.note(try invocation.access(to: .patient(patient, near: nation ?? .england)))
  }

  /// Queues an access log entry for a list of many patients, unless the command has already queued an entry.
  func noteList() throws(CommandFailure) {
    guard accesses.waitingCount == 0 else { return }
    let words =
      invocation.command.arguments
      + ["--nation", "--open", "--changed"].compactMap(invocation.text)
    let nation = words.lazy.compactMap { Nation(String($0.prefix { $0 != "/" })) }.first
    accesses.note(try invocation.access(to: .everybody(nation ?? .england)))
  }
}

extension Invocation {
  /// True if this command records its reads in the access log, which it does if `--purpose` or a key file is given.
  /// Without a key file the cluster holds only test data, and scripts for such clusters expect a read to write nothing.
  var recordsReads: Bool { has("--purpose") || IndexKeyFile.path(in: self) != nil }

  func access(to subject: Access.Subject) throws(CommandFailure) -> Access {
    var access = Access(
      to: subject, by: try agent(), shown: command.path.joined(separator: " "), purpose: text("--purpose") ?? "")
    access.certificate = (try? credentials())?.name.principal.description
    return access
  }

  /// Writes the queued access log entries to the cluster. The command has already printed its answer, so a failure is
  /// only a warning.
  func store(_ accesses: AccessLog<some KeyValueStore>) async {
    guard recordsReads else { return }
    do { try await accesses.flush(timeout: .seconds(1)) } catch {
      console.warn("this read may be missing from the access log: \(error.message)", code: "not-recorded")
    }
  }
}
