import Glibc
import QuartetBase
import QuartetNetwork
import QuartetRestore
import QuartetSystem

/// `quartet restore`
enum RestoreCommand {
  static let keyOption = OptionSpec(
    "--key", "FILES", "The private key that opens the backups; several with commas between.")

  private static var fromNode: OptionSpec {
    var option = OptionSpec("--from-node", nil, "The sources are, or include, the data directories of stopped nodes.")
    option.mayRepeat = true
    return option
  }

  static let spec = CommandSpec(
    "restore", "Make the states of a new cluster from backups or from stopped nodes",
    discussion: """
      Needs no cluster, and changes no source. It writes a file restored-KEYSPACE.db for each keyspace, or nothing. Copy \
      all of them into the empty data directories of a majority of the new nodes, start the nodes, and run 'quartet cluster \
      init --restored'. 'quartet dev --restored DIR' does that on this machine.

      Give all the sources that there are. One stands in where another is damaged, and they are compared. What they know \
      of the time after the point counts too: its requests are refused as undone and listed in undone.csv, and its \
      revocations, isolations and withdrawn grants hold. The report says what may be lost, and is kept as report.txt.
      """,
    arguments: [ArgumentSpec("SOURCE", "A backup repository, or the data directory of a stopped node.", .any)],
    options: [
      OptionSpec("--into", "DIR", "A new or empty directory for the results. They hold patient data."), keyOption,
      fromNode,
      OptionSpec("--time", "TIME", "The point: 2026-01-10T09:30:00Z, '10/1/2026 09:30', or 2h ago. Default: the end."),
      OptionSpec("--at", "POINTS", "The point of some keyspaces, as england:412000, with commas between."),
      OptionSpec("--keyspace", "NAME", "This nation and 'system' alone. The others begin empty.", .keyspace),
      OptionSpec("--writer", "NODE", "Use only the backups of this node."),
    ],
    examples: [
      .init("quartet restore /mnt/backup/quartet --key backup.key --into restored", "All that is backed up."),
      .init(
        "quartet restore /mnt/a /mnt/b --key backup.key --into restored --time '10/1/2026 02:30'", "Before an attack."),
      .init("quartet restore --from-node england-1 wales-1 wales-2 --into restored", "A majority is lost."),
    ],
    action: .blocking { try run($0) })

  static func keys(_ invocation: Invocation) throws -> [PrivateKey] {
    try (invocation.text("--key") ?? "").split(separator: ",").map { try PrivateKey(path: String($0)) }
  }

  static func keyspaces(_ invocation: Invocation) throws(CommandFailure) -> [String] {
    guard let name = invocation.text("--keyspace") else { return Restoring.keyspaces }
    guard Restoring.keyspaces.contains(name) else {
      throw .usage("--keyspace takes one of \(Restoring.keyspaces.joined(separator: ", "))")
    }
    return Restoring.keyspaces.filter { $0 == name || $0 == "system" }
  }

  private static func points(_ invocation: Invocation) throws(CommandFailure) -> [String: Restoring.Point] {
    let time = try AuditCommand.time("--time", invocation)
    if let time, time.milliseconds > Clock.wall().milliseconds {
      throw .usage("--time is in the future: \(UTCText.time(time)). Without it all that is there is restored")
    }
    var points = Dictionary(
      uniqueKeysWithValues: try keyspaces(invocation).map { ($0, time.map(Restoring.Point.time) ?? .end) })
    for word in invocation.text("--at").map({ $0.split(separator: ",", omittingEmptySubsequences: false) }) ?? [] {
      let parts = word.split { $0 == ":" || $0 == "@" }.map { String($0).trimmed }
      guard parts.count == 2, let keyspace = try? ValueKind.keyspace.reading(parts[0]), let revision = UInt64(parts[1]),
        points[keyspace] != nil
      else { throw .usage("--at takes KEYSPACE:REVISION of a keyspace that is restored, such as england:412000") }
      points[keyspace] = .revision(Revision(revision))
    }
    return points
  }

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    guard let target = invocation.text("--into"), invocation.argument(0) != nil else {
      throw CommandFailure.usage("name the sources, and give --into DIR")
    }
    var restoring = Restoring()
    (restoring.points, restoring.writer) = (try points(invocation), invocation.text("--writer"))
    for path in Set(try invocation.command.arguments.map(LocalFiles.absolute)).sorted() {
      if Restoring.isNodeDirectory(path) {
        restoring.nodeDirectories.append(path)
      } else if invocation.has("--from-node"), !invocation.has("--key") {
        throw CommandFailure.badData("'\(path)' is no data directory of a node: it has no raft.db")
      } else {
        restoring.repositories += try Repository.all(in: path)
      }
    }
    restoring.keys = try keys(invocation)
    guard restoring.repositories.isEmpty || !restoring.keys.isEmpty else {
      throw CommandFailure.usage("backups need --key FILE")
    }
    let work = try WorkDirectory(for: target)
    try removeOnSignal(work.leftovers)
    let undone = try UndoneList(path: "\(work.path)/\(UndoneList.name)")
    (restoring.undoRows, restoring.undoRequest) = (undone.add, undone.add)
    restoring.progress = progress(invocation.console)
    let begun = Clock.now()
    let (cluster, reports) = try restoring.run(in: work.path)
    invocation.console.clearProgress()
    try undone.finish()
    let report = RestoreReport(
      cluster: cluster, keyspaces: reports, points: restoring.points, undone: undone, directory: target,
      took: Clock.now() - begun)
    try report.checkTime()
    try LocalFiles.replace("\(work.path)/report.txt", with: Array(report.text.utf8))
    try work.publish([UndoneList.name, "report.txt"] + Restoring.keyspaces.map(Restoring.fileName))
    if invocation.isJSON { invocation.console.json(report.json) } else { invocation.console.write(report.text) }
    return .ok
  }

  /// Without a terminal it prints a line every five seconds.
  static func progress(_ console: Console) -> (String, Int, Int?) -> Void {
    var (present, begun, shown, told) = ("", Clock.now(), Clock.now(), Clock.now())
    var previous = Clock.now()
    return { keyspace, done, total in
      let now = Clock.now()
      if keyspace != present { (present, begun) = (keyspace, previous) }
      previous = now
      guard now - shown >= .milliseconds(250), done > 0 else { return }
      let rate = max(1, Int64(Double(done) / (now - begun).seconds))
      let left = total.map {
        " of \(max($0, done)) rows, \(Quantities.text(.seconds(Int64(max(0, $0 - done)) / rate + 1))) left"
      }
      let isMilestone = !console.isInteractive && now - told >= .seconds(5)
      console.progress("\(keyspace): \(done)\(left ?? " rows"), \(rate) a second", isMilestone: isMilestone)
      (shown, told) = (now, isMilestone ? now : told)
    }
  }

  /// An interrupted restore must leave no patient data behind.
  static func removeOnSignal(_ path: String) throws {
    var signals = Signals.heard(among: [SIGINT, SIGTERM, SIGHUP])
    signals.block()
    _ = try WorkerThread(name: "signals") { [signals] in
      let signal = signals.wait()
      // The restore may make one more file meanwhile.
      for _ in 0..<3 { try? LocalFiles.remove(path) }
      _exit(128 + signal)
    }
  }
}
