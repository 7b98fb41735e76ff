import QuartetBase
import Glibc
import QuartetNetwork
import QuartetSystem
import QuartetTopology

/// `quartet node`: one node in this process.
enum NodeCommand {
  static let powerLoss = OptionSpec(
    "--power-loss-vfs", nil, "Keep unsynced writes only in memory, so that kill -9 simulates a power loss."
  ).forDrills

  static let spec = CommandSpec(
    "node", "Run one node in this process",
    discussion: """
      Reads its settings from a file; --print-config prints one with every setting explained. A node serves once it \
      belongs to a cluster ('quartet cluster init', which 'quartet dev' does by itself). SIGTERM or Ctrl-C stops it \
      gracefully: leadership is transferred and accepted writes are made durable; a second signal ends it at once, \
      which is safe too. SIGHUP makes it read diagnostics.log-level again. Renewed TLS files are reloaded without \
      a signal, and other changed settings need a restart.

      'quartet-drill node' supports two fault injection options: --power-loss-vfs and --fault-file. A fault file says \
      how the disk fails. It is reread while the node runs, and each line is one fault:

        hang               every call to the disk waits until the line is gone
        slow 200ms         every call takes that much longer (us, ms, s)
        full               the disk has no free space
        fail-sync          syncs fail, after which the process stops
        eio-read           reads fail, after which the process stops; eio-write: writes
        clear              no fault, as without the file

      Add 'once' to an error to fail only the first call after the file changes. 'in NAME' at the end of a line
      means only files whose name contains NAME: 'hang in raft.db', 'eio-read once in state-wales'.
      """,
    options: [
      OptionSpec("--config", "FILE", "The settings file."),
      OptionSpec("--check", nil, "Check the settings and the certificates that they name, and exit."),
      OptionSpec("--print-config", nil, "Print a documented settings file and exit."),
      powerLoss, OptionSpec("--fault-file", "FILE", "Inject the disk faults that this file lists.").forDrills,
      OptionSpec("--with-parent", "PID", "Stop gracefully when the parent process with this id exits.", .wholeNumber),
    ],
    examples: [
      .init("quartet node --print-config > england-1.conf", "Create a file to edit."),
      .init("quartet node --config england-1.conf", "Run a node with those settings."),
      .init("quartet node --config england-1.conf --check",
        "Validate the settings before a restart. Run it as the node's user."),
    ],
    action: .blocking { try run($0) })

  private static let settingsBytesMax = 1 << 20

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    if invocation.has("--print-config") {
      invocation.console.write(NodeConfiguration.schema.example())
      return .ok
    }
    guard let path = invocation.text("--config") else {
      throw CommandFailure.usage("--config FILE is needed; 'quartet node --print-config' prints one to begin with")
    }
    let configuration = try configuration(
      path, powerLoss: invocation.has("--power-loss-vfs"), faultFile: invocation.text("--fault-file"))
    try invocation.engine.allowDrill(configuration.storage.drillSetting)
    if invocation.has("--check") { return try SettingsCheck.run(configuration, at: path, invocation) }
    let parent = try invocation.integer("--with-parent", in: 1...Int32.max)
    // Before any thread is made, so that every thread inherits the mask and the signals wait for the one that asks.
    var stopping = Signals.heard(among: [SIGTERM, SIGINT, SIGHUP])
    stopping.block()
    Signals.ignore(SIGPIPE)
    let node: RunningNode
    do {
      node = try invocation.engine.startNode(configuration)
    } catch let error as TLSError {
      throw CommandFailure.badData("node \(configuration.node.id) cannot start: \(error)")
    } catch {
      throw CommandFailure(.storage, "cannotStart", "node \(configuration.node.id) cannot start: \(error)")
    }
    let signals = stopping
    let watcher = try WorkerThread(name: "signals") {
      func nextStop() -> Int32 {
        while true {
          let signal = signals.wait()
          guard signal == SIGHUP else { return signal }
          node.reloadLogLevel {
            try NodeConfiguration(parsing: LocalFiles.contents(of: path, limit: Self.settingsBytesMax))
          }
        }
      }
      _ = nextStop()
      node.stop()
      _exit(128 + nextStop())
    }
    if let parent { try watch(parent, node) }
    let failure = node.wait()
    withExtendedLifetime(watcher) {}
    guard let failure else { return .ok }
    throw CommandFailure(.storage, "stopped", "node \(configuration.node.id) stopped: \(failure)")
  }

  private static func configuration(
    _ path: String, powerLoss: Bool, faultFile: String?
  ) throws(CommandFailure) -> NodeConfiguration {
    let bytes: [UInt8]
    do {
      bytes = try LocalFiles.contents(of: path, limit: settingsBytesMax)
    } catch {
      throw .badData("\(error). Check the path, or create a settings file with 'quartet node --print-config > FILE'")
    }
    do {
      var configuration = try NodeConfiguration(parsing: bytes)
      if powerLoss { configuration.storage.powerLossVFS = true }
      if let faultFile { configuration.storage.faultFile = faultFile }
      if let named = configuration.storage.faultFile {
        configuration.storage.faultFile = try LocalFiles.absolute(named)
      }
      configuration.dataDirectory = try LocalFiles.absolute(configuration.dataDirectory)
      if let directory = configuration.backup?.directory {
        configuration.backup?.directory = try LocalFiles.absolute(directory)
      }
      return configuration
    } catch let error as SettingsError {
      let count = error.problems.count
      throw .badData("\(count) problem\(count == 1 ? "" : "s") to fix in '\(path)':\n\(error)")
    } catch {
      throw CommandFailure(error)
    }
  }

  /// The kernel's own notice (PR_SET_PDEATHSIG) follows the thread that spawned, which may end long before its process;
  /// so the parent's pid is looked at. It changes once, when the parent is gone.
  private static func watch(_ parent: Int32, _ node: RunningNode) throws {
    _ = try WorkerThread(name: "parent") {
      while getppid() == parent { usleep(200_000) }
      node.stop()
    }
  }
}
