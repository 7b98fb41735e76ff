import QuartetBase
import QuartetBenchmarking
import Glibc
import QuartetJSON
import QuartetNetwork
import QuartetSystem
import Synchronization

/// Something that this run cannot do without is missing.
struct Problem: Error, CustomStringConvertible {
  let description: String
  init(_ description: String) { self.description = description }
}

/// What /proc and the file system tell.
enum System {
  static func text(_ path: String) -> String? { try? LocalFiles.text(of: path) }

  static func write(_ text: String, to path: String) throws {
    // Not LocalFiles.replace: the path may be a device, such as /dev/stdout.
    let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o666)
    guard descriptor >= 0 else { throw FileProblem("write", path) }
    defer { close(descriptor) }
    let failure = LocalFiles.writeAll(Array(text.utf8), to: descriptor)
    guard failure == 0 else { throw FileProblem("write", path, code: failure) }
  }

  static func say(_ line: String) {
    var text = TerminalText.escaped(line, keeping: ["\n"]) + "\n"
    text.withUTF8 { _ = Glibc.write(2, $0.baseAddress, $0.count) }
  }

  /// Sleeps. It blocks the thread, so it is not for tasks.
  static func block(until moment: Moment) {
    while true {
      let left = min(moment - Clock.now(), .seconds(1))
      guard left > .zero else { return }
      usleep(UInt32(left.nanoseconds / 1_000))
    }
  }

  static func names(in directory: String) -> [String] { (try? LocalFiles.names(in: directory)) ?? [] }

  /// Bytes of the blocks under a path.
  static func blocks(under path: String) -> Int64 {
    var status = stat()
    guard lstat(path, &status) == 0 else { return 0 }
    var sum = Int64(status.st_blocks) * 512
    if status.st_mode & S_IFMT == S_IFDIR { for name in names(in: path) { sum += blocks(under: "\(path)/\(name)") } }
    return sum
  }

  /// How willingly this program leaves the processor to others (nice(2)): all its threads, and those that they start.
  static func setNiceness(_ value: Int32) {
    for name in names(in: "/proc/self/task") {
      if let thread = UInt32(name) { _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), thread, value) }
    }
  }

  /// Each instance of the client library has a socket to every node, so the usual soft limit of 1,024 is soon reached.
  static func raiseOpenFileLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
    limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, 65_536))
    _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
  }

  static func requireOpenFiles(_ count: Int) throws {
    guard sysconf(Int32(_SC_OPEN_MAX)) < count + 64 else { return }
    throw Problem("these connections need \(count + 64) open files: raise 'ulimit -n', or lower --connections")
  }

  static func absolute(_ path: String) throws -> String {
    guard let resolved = realpath(path, nil) else { throw Problem("cannot find \(path)") }
    defer { free(resolved) }
    return String(cString: resolved)
  }

  /// The directory of this program's own file.
  static var ownDirectory: String {
    get throws { LocalFiles.directory(of: try ProcessTable.ownExecutable()) }
  }

  /// The file system of a directory by name. Memory is no disk: a benchmark of durable writes there would lie.
  static func durableFileSystem(of directory: String) throws -> String {
    let path = try absolute(directory)
    var best = (length: -1, type: "")
    for line in (text("/proc/self/mountinfo") ?? "").split(separator: "\n") {
      let fields = line.split(separator: " ")
      guard fields.count > 6, let dash = fields.firstIndex(of: "-"), dash + 1 < fields.count else { continue }
      let point = fields[4] == "/" ? "" : String(fields[4])
      // Of two on one point the later one covers the earlier.
      if path == point || path.hasPrefix(point + "/"), point.utf8.count >= best.length {
        best = (point.utf8.count, String(fields[dash + 1]))
      }
    }
    guard !["tmpfs", "ramfs", "devtmpfs"].contains(best.type) else {
      throw Problem("\(directory) is on \(best.type), an in-memory file system: give --data DIR on a real disk")
    }
    return best.type
  }
}

/// A process and all its descendants, as the kernel accounts them.
enum ProcessTree {
  struct Use: Sendable {
    var cpuMicroseconds: Int64 = 0
    /// Pages that the process made dirty, as `write_bytes` counts them: a page, or a larger folio, that is written to
    /// again after each fsync counts again, however few bytes changed.
    var written: Int64 = 0
    var memory: Int64 = 0
  }

  private struct Row {
    var parent: Int32
    var ticks: Int64
  }

  private static func row(_ pid: Int32) -> Row? {
    guard let text = System.text("/proc/\(pid)/stat"), let close = text.lastIndex(of: ")") else { return nil }
    let fields = text[text.index(after: close)...].split(separator: " ")
    guard fields.count > 14, let parent = Int32(fields[1]) else { return nil }
    // utime, stime, and those of children that have ended.
    return Row(parent: parent, ticks: fields[11...14].reduce(0) { $0 + (Int64($1) ?? 0) })
  }

  private static var rows: [Int32: Row] {
    var rows: [Int32: Row] = [:]
    for name in System.names(in: "/proc") { if let pid = Int32(name) { rows[pid] = row(pid) } }
    return rows
  }

  /// Which of `roots` a process is, or descends from.
  private static func root(of pid: Int32, among roots: [Int32], _ rows: [Int32: Row]) -> Int32? {
    var above = pid
    while !roots.contains(above), let parent = rows[above]?.parent, parent > 0 { above = parent }
    return roots.contains(above) ? above : nil
  }

  /// The process and its descendants.
  static func members(of root: Int32) -> [Int32] {
    let rows = rows
    return rows.keys.filter { Self.root(of: $0, among: [root], rows) != nil }.sorted()
  }

  /// By root. A root that is gone has no entry.
  static func uses(of roots: [Int32], withMemory: Bool = false) -> [Int32: Use] {
    if roots.isEmpty { return [:] }
    let rows = rows
    var uses: [Int32: Use] = [:]
    for (pid, row) in rows {
      guard let root = root(of: pid, among: roots, rows) else { continue }
      var use = uses[root] ?? Use()
      use.cpuMicroseconds += row.ticks * 1_000_000 / Int64(sysconf(Int32(_SC_CLK_TCK)))
      use.written += field("write_bytes:", of: "/proc/\(pid)/io")
      // Shared pages count once, or a server of many processes would seem to need several times its buffers.
      if withMemory { use.memory += field("Pss:", of: "/proc/\(pid)/smaps_rollup") * 1_024 }
      uses[root] = use
    }
    return uses
  }

  static func bytesRead(by pid: Int32) -> Int64 { field("read_bytes:", of: "/proc/\(pid)/io") }

  static func peakMemory(of pid: Int32) -> Int64 { field("VmHWM:", of: "/proc/\(pid)/status") * 1_024 }

  private static func field(_ name: String, of path: String) -> Int64 {
    guard let text = System.text(path) else { return 0 }
    for line in text.split(separator: "\n") where line.hasPrefix(name) {
      return line.split(whereSeparator: { $0 == " " || $0 == "\t" }).dropFirst().first.flatMap { Int64($0) } ?? 0
    }
    return 0
  }

  static var ownMicroseconds: Int64 {
    var use = rusage()
    getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &use)
    return Int64(use.ru_utime.tv_sec + use.ru_stime.tv_sec) * 1_000_000
      + Int64(use.ru_utime.tv_usec + use.ru_stime.tv_usec)
  }

  /// The processor time of each of this program's threads.
  static var ownThreadMicroseconds: [String: Int64] {
    var times: [String: Int64] = [:]
    for thread in System.names(in: "/proc/self/task") {
      let nanoseconds = System.text("/proc/self/task/\(thread)/schedstat")?.split(separator: " ").first.flatMap { Int64($0) }
      times[thread] = nanoseconds.map { $0 / 1_000 }
    }
    return times
  }

  /// The time that all cores together had nothing to run.
  static var idleMicroseconds: Int64 {
    let fields = System.text("/proc/stat")?.prefix { $0 != "\n" }.split(separator: " ").dropFirst(4).prefix(2) ?? []
    return fields.compactMap { Int64($0) }.reduce(0, +) * 1_000_000 / Int64(sysconf(Int32(_SC_CLK_TCK)))
  }

  /// Processor time of all processes together. Interrupts belong to nobody and are left out.
  static var allMicroseconds: Int64 {
    guard let line = System.text("/proc/stat")?.split(separator: "\n").first else { return 0 }
    let fields = line.split(separator: " ").dropFirst().prefix(3).compactMap { Int64($0) }
    return fields.reduce(0, +) * 1_000_000 / Int64(sysconf(Int32(_SC_CLK_TCK)))
  }
}

/// Reads what servers, driver and the rest of the machine use over the window. Nodes that are killed count with what
/// they had used when last looked at.
struct Meter {
  private let servers: [Int32]
  private let drivers: [Int32]
  private let fhirServers: [Int32]
  private var first: [Int32: ProcessTree.Use] = [:]
  private var last: [Int32: ProcessTree.Use] = [:]
  private var firstOwn: Int64 = 0
  private var firstAll: Int64 = 0
  private var firstIdle: Int64 = 0
  private var firstThreads: [String: Int64] = [:]
  private var begun = Moment.zero
  private let countsSyncs: Bool
  private var syncs: SyncCounter?

  init(_ options: RunOptions, servers: [Int32], drivers: [Int32] = [], fhirServers: [Int32] = []) throws {
    self.servers = servers
    self.fhirServers = fhirServers
    self.drivers = drivers
    countsSyncs = options.countsSyncs
    if countsSyncs { try SyncCounter.prepare() }
  }

  mutating func begin() throws {
    if countsSyncs { syncs = try SyncCounter.start(servers: servers) }
    first = ProcessTree.uses(of: servers + drivers + fhirServers)
    last = first
    firstOwn = ProcessTree.ownMicroseconds
    firstAll = ProcessTree.allMicroseconds
    firstIdle = ProcessTree.idleMicroseconds
    firstThreads = ProcessTree.ownThreadMicroseconds
    begun = Clock.now()
  }

  mutating func look() { last.merge(ProcessTree.uses(of: servers + drivers + fhirServers)) { $1 } }

  mutating func end(into report: inout RunReport) throws {
    let alive = ProcessTree.uses(of: servers + drivers + fhirServers, withMemory: true)
    last.merge(alive) { $1 }
    let own = ProcessTree.ownMicroseconds - firstOwn
    let all = ProcessTree.allMicroseconds - firstAll
    func sum(_ pids: [Int32], _ member: (ProcessTree.Use) -> Int64) -> Int64 {
      pids.reduce(0) { $0 + (last[$1].map(member) ?? 0) - (first[$1].map(member) ?? 0) }
    }
    report.server.cpuMicroseconds = sum(servers, \.cpuMicroseconds)
    report.server.written = sum(servers, \.written)
    report.server.memory = servers.reduce(0) { $0 + (alive[$1]?.memory ?? 0) }
    report.server.largestNodeMemory = servers.map { alive[$0]?.memory ?? 0 }.max() ?? 0
    report.clientCPUMicroseconds = own + sum(drivers, \.cpuMicroseconds)
    let length = Double((Clock.now() - begun).nanoseconds) / 1e3
    let busiestProcess = (servers + fhirServers).map { sum([$0], \.cpuMicroseconds) }.max() ?? 0
    report.server.busiestProcessCores = Double(busiestProcess) / length
    let fhirCPU = sum(fhirServers, \.cpuMicroseconds)
    report.server.fhir = fhirServers.map(ProcessTree.peakMemory).filter { $0 > 0 }.max().map { FHIRServerUse(cpuMicroseconds: fhirCPU, peakMemory: $0) }
    let others = Double(all - report.server.cpuMicroseconds - fhirCPU - report.clientCPUMicroseconds)
    report.machine.others = max(0, others / length)
    report.machine.cores = Self.cores
    let busiestThread = ProcessTree.ownThreadMicroseconds.map { $1 - (firstThreads[$0] ?? 0) }.max() ?? 0
    report.machine.generatorLoad = Double(max(busiestThread, report.clientCPUMicroseconds / Int64(Self.allowedCores))) / length
    report.machine.totalLoad = max(0, 1 - Double(ProcessTree.idleMicroseconds - firstIdle) / length / Double(Self.cores))
    report.server.isMeasured = !servers.isEmpty
    report.builds = BuildCheck.builds
    report.server.syncsPerSecond = try syncs?.stop() ?? []
  }

  static var cores: Int { max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))) }

  /// The cores that this program may run on, which taskset(1) or a container may limit.
  private static var allowedCores: Int {
    let line = System.text("/proc/self/status")?.split(separator: "\n").first { $0.hasPrefix("Cpus_allowed:") }
    let count = line?.drop { $0 != ":" }.compactMap(\.hexDigitValue).reduce(0) { $0 + $1.nonzeroBitCount }
    return max(1, min(cores, count ?? cores))
  }

  /// Says so when others use the machine already.
  static func warnUnlessQuiet() {
    let all = ProcessTree.allMicroseconds
    let own = ProcessTree.ownMicroseconds
    let begun = Clock.now()
    usleep(500_000)
    var use = MachineUse()
    use.cores = cores
    let length = Double((Clock.now() - begun).nanoseconds) / 1e3
    use.others = Double(ProcessTree.allMicroseconds - all - ProcessTree.ownMicroseconds + own) / length
    guard !use.isQuiet else { return }
    System.say(
      "quartet-bench: other processes use \(fixed(use.others, 2)) of \(use.cores) cores, so the results will be unreliable"
    )
  }
}

/// Child processes of this run; all are stopped when it ends, also by a signal.
final class Children: Sendable {
  static let all = Children()
  /// The signal that stops each child, by process id.
  private let stopSignals = Mutex<[Int32: Int32]>([:])
  private let lastCommands = Mutex<[[String]]>([])
  private let ending = Atomic<Bool>(false)

  /// A signal came, and what was started is being stopped.
  var isEnding: Bool { ending.load(ordering: .acquiring) }

  /// A command to run should a signal end this program: it stops what is no child of ours.
  func beforeEnd(_ words: [String]) { lastCommands.withLock { $0.append(words) } }

  struct Pipes {
    var input: Int32
    var output: Int32
  }

  /// Starts a program in a process group of its own.
  /// - Parameter log: the file that takes its output, or, with `pipes`, its errors alone.
  func start(
    _ words: [String], log: String, pipes: Bool = false, stopSignal: Int32 = SIGTERM, inOwnSession: Bool = false
  ) throws -> (pid: Int32, pipes: Pipes?) {
    let (program, rest) = (words[0], Array(words.dropFirst()))
    // Under the lock, or a child that starts just after a signal would outlive this program.
    return try stopSignals.withLock { stopSignals in
      guard !isEnding else { throw Problem("interrupted") }
      let piped = pipes ? try ChildProcess.spawnWithPipes(program, rest, errors: .file(log)) : nil
      let pid = try piped?.pid ?? ChildProcess.spawn(program, rest, log: log, isDetached: inOwnSession)
      stopSignals[pid] = stopSignal
      return (pid, piped.map { Pipes(input: $0.input, output: $0.output) })
    }
  }

  /// Waits for a child's end and gives its exit code, or 128 and the signal.
  @discardableResult
  func wait(_ pid: Int32) -> Int32 {
    defer { stopSignals.withLock { $0[pid] = nil } }
    return ChildProcess.wait(pid).shellCode
  }

  func stop(_ pid: Int32) {
    guard let signal = stopSignals.withLock({ $0[pid] }) else { return }
    kill(pid, signal)
    wait(pid)
  }

  /// What a program prints; throws what it complained of unless it ended well.
  /// - Parameter beforeReading: is called once the program has started, with its process id and its output's descriptor.
  func output(_ words: [String], log: String, beforeReading: (Int32, Int32) -> Void = { _, _ in }) throws -> String {
    let (pid, pipes) = try start(words, log: log, pipes: true)
    guard let pipes else { preconditionFailure("a child without the pipes that were asked for") }
    close(pipes.input)
    beforeReading(pid, pipes.output)
    var all: [UInt8] = []
    var lines = LineReader(pipes.output)
    while let line = lines.next() { all += Array(line.utf8) + [0x0A] }
    close(pipes.output)
    let code = wait(pid)
    guard code == 0 else {
      let complaint = (System.text(log) ?? "").split(separator: "\n").suffix(5).joined(separator: "\n")
      throw Problem("\(words[0]) ended with \(code):\n\(complaint)")
    }
    return String(decoding: all, as: UTF8.self)
  }

  /// Stops every child, and refuses to start more.
  func stopAll() {
    ending.store(true, ordering: .releasing)
    let children = stopSignals.withLock { $0 }
    // A script's own children are of its group.
    for (pid, signal) in children { kill(-pid, signal) }
    for pid in children.keys { ChildProcess.wait(pid) }
    for words in lastCommands.withLock({ $0 }) {
      let pid = try? ChildProcess.spawn(words[0], Array(words.dropFirst()), output: .null, errors: .null)
      if let pid { ChildProcess.wait(pid) }
    }
  }
}

/// Lines that arrive on a descriptor.
struct LineReader {
  private let descriptor: Int32
  private var waiting: [UInt8] = []

  init(_ descriptor: Int32) { self.descriptor = descriptor }

  /// The next line without its end; nil at the end.
  mutating func next() -> String? {
    while true {
      if let end = waiting.firstIndex(of: 0x0A) {
        let line = String(decoding: waiting[..<end], as: UTF8.self)
        waiting.removeSubrange(...end)
        return line
      }
      var part = [UInt8](repeating: 0, count: 1 << 16)
      let count = read(descriptor, &part, part.count)
      if count < 0, errno == EINTR { continue }
      guard count > 0 else {
        defer { waiting = [] }
        return waiting.isEmpty ? nil : String(decoding: waiting, as: UTF8.self)
      }
      waiting += part[..<count]
    }
  }
}

/// One line on the terminal that says how far the run is; every ten seconds a line of its own where there is no
/// terminal.
struct Progress {
  private let isTerminal = isatty(2) == 1
  private var lines = 0

  mutating func show(_ text: String) {
    lines += 1
    if isTerminal {
      var text = "\r\u{1B}[K\(text)"
      text.withUTF8 { _ = Glibc.write(2, $0.baseAddress, $0.count) }
    } else if lines % 10 == 0 {
      System.say(text)
    }
  }

  func clear() {
    guard isTerminal else { return }
    var text = "\r\u{1B}[K"
    text.withUTF8 { _ = Glibc.write(2, $0.baseAddress, $0.count) }
  }
}
