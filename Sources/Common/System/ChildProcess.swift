import Glibc

/// Starting and reaping processes.
package enum ChildProcess {
  /// How a process ended.
  package enum End: Hashable, Sendable, CustomStringConvertible {
    case exited(Int32)
    case killed(signal: Int32)

    /// - Parameter status: what waitpid reports (its layout is the kernel's).
    package init(status: Int32) {
      let signal = status & 0x7F
      self = signal == 0 ? .exited(status >> 8 & 0xFF) : .killed(signal: signal)
    }

    /// The exit code, or 128 plus the signal, as a shell reports it.
    package var shellCode: Int32 {
      switch self {
      case .exited(let code): code
      case .killed(let signal): 128 + signal
      }
    }

    package var description: String {
      switch self {
      case .exited(let code): "ended with exit code \(code)"
      case .killed(let signal): "was killed by signal \(signal) (\(Self.name(signal)))"
      }
    }

    private static func name(_ signal: Int32) -> String {
      switch signal {
      case SIGKILL: "SIGKILL"
      case SIGTERM: "SIGTERM"
      case SIGSEGV: "SIGSEGV"
      case SIGABRT: "SIGABRT"
      case SIGILL: "SIGILL"
      case SIGINT: "SIGINT"
      case SIGBUS: "SIGBUS"
      default: strsignal(signal).map { String(cString: $0) } ?? "unknown"
      }
    }
  }

  /// glibc's POSIX_SPAWN_SETSID, which its header shows only under _GNU_SOURCE.
  private static let setSession: Int32 = 0x80

  /// Where a child's standard input, output or errors are connected.
  package enum Stream {
    case null
    /// Output is appended to it.
    case file(String)
    case descriptor(Int32)
  }

  /// Starts a program whose output is appended to a file.
  package static func spawn(
    _ executable: String, _ words: [String], log: String, isDetached: Bool
  ) throws(FileProblem) -> Int32 {
    try spawn(executable, words, output: .file(log), errors: .file(log), isDetached: isDetached)
  }

  /// Starts a program with pipes to its standard input and from its standard output. The caller closes them.
  package static func spawnWithPipes(
    _ executable: String, _ words: [String], errors: Stream, environment: [String] = ownEnvironment
  ) throws(FileProblem) -> (pid: Int32, input: Int32, output: Int32) {
    var toChild: [Int32] = [-1, -1]
    var fromChild: [Int32] = [-1, -1]
    defer { for end in [toChild[0], fromChild[1]] { close(end) } }
    do throws(FileProblem) {
      guard pipe(&toChild) == 0, pipe(&fromChild) == 0 else { throw FileProblem("make", "a pipe") }
      for end in toChild + fromChild { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
      let pid = try spawn(
        executable, words, input: .descriptor(toChild[0]), output: .descriptor(fromChild[1]), errors: errors,
        environment: environment)
      return (pid, toChild[1], fromChild[0])
    } catch {
      for end in [toChild[1], fromChild[0]] { close(end) }
      throw error
    }
  }

  /// Starts a program in a process group of its own. It gets no signals from the terminal, so its caller must stop it.
  /// - Parameters:
  ///   - executable: a path, or a name to look for on the PATH.
  ///   - isDetached: in a session of its own, so that it outlives this process's terminal.
  ///   - environment: each as `NAME=value`.
  package static func spawn(
    _ executable: String, _ words: [String], input: Stream = .null, output: Stream, errors: Stream,
    isDetached: Bool = false, environment: [String] = ownEnvironment
  ) throws(FileProblem) -> Int32 {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    for (number, stream) in zip(Int32(0)..., [input, output, errors]) {
      switch stream {
      case .null: posix_spawn_file_actions_addopen(&actions, number, "/dev/null", O_RDWR, 0)
      case .file(let path):
        let flags = number == 0 ? O_RDONLY : O_WRONLY | O_CREAT | O_APPEND
        posix_spawn_file_actions_addopen(&actions, number, path, flags, 0o644)
      case .descriptor(let descriptor): posix_spawn_file_actions_adddup2(&actions, descriptor, number)
      }
    }
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    // What is blocked or ignored here would stay so there.
    var none = sigset_t()
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    var all = sigset_t()
    sigfillset(&all)
    posix_spawnattr_setsigdefault(&attributes, &all)
    posix_spawnattr_setpgroup(&attributes, 0)
    let grouping = isDetached ? setSession : Int32(POSIX_SPAWN_SETPGROUP)
    posix_spawnattr_setflags(
      &attributes, Int16(Int32(POSIX_SPAWN_SETSIGMASK) | Int32(POSIX_SPAWN_SETSIGDEF) | grouping))

    var pid: pid_t = 0
    let result = withStrings([executable] + words) { words in
      withStrings(environment) { environment in
        posix_spawnp(&pid, executable, &actions, &attributes, words, environment)
      }
    }
    guard result == 0 else { throw FileProblem("start", executable, code: result) }
    return pid
  }

  /// Goes on as another program, with the same files and environment. Returns only by throwing.
  package static func become(_ executable: String, _ words: [String]) throws(FileProblem) -> Never {
    withStrings([executable] + words) { _ = execv(executable, $0) }
    throw FileProblem("start", executable)
  }

  /// It is not read from /proc, which a process that forbids core dumps may not open.
  package static var ownEnvironment: [String] {
    var settings: [String] = []
    while let setting = environ[settings.count] { settings.append(String(cString: setting)) }
    return settings
  }

  private static func withStrings<Result>(
    _ texts: [String], _ body: (UnsafePointer<UnsafeMutablePointer<CChar>?>) -> Result
  ) -> Result {
    let copies = texts.map { strdup($0) }
    defer { for copy in copies { free(copy) } }
    let list: [UnsafeMutablePointer<CChar>?] = copies + [nil]
    return list.withUnsafeBufferPointer { buffer in
      guard let base = buffer.baseAddress else { preconditionFailure("the list of C strings is unexpectedly empty") }
      return body(base)
    }
  }

  /// The end of a child, if it has ended.
  package static func reap(_ pid: Int32) -> End? {
    var status: Int32 = 0
    return waitpid(pid, &status, WNOHANG) == pid ? End(status: status) : nil
  }

  /// Waits for the end of a child.
  @discardableResult
  package static func wait(_ pid: Int32) -> End {
    var status: Int32 = 0
    while waitpid(pid, &status, 0) < 0, errno == EINTR {}
    return End(status: status)
  }

  /// Asks a process to stop; one that is paused is woken, or it would not hear it.
  package static func stop(_ pid: Int32) {
    kill(pid, SIGTERM)
    kill(pid, SIGCONT)
  }
}
