import QuartetBase
import QuartetRaft

/// What a seed draws for its whole run: sizes, timers, and which faults there are at all (swarm testing: a run in which
/// everything goes wrong at once finds less than many runs in each of which something does).
struct FaultPlan {
  let topology: SimulatedTopology
  let clients: Int
  /// Calls that all clients together make in a second while nothing is in their way.
  let callsPerSecond: Int64
  let timing: Timing
  let weather: SimulatedNetwork.Weather
  let fsyncMin: Interval
  let fsyncMax: Interval
  let applyMax: Interval
  let readMax: Interval
  let retainedEntries: UInt64
  var knobs: Knobs
  /// Groups never have fewer voters.
  let votersMin: Int
  let checkpointCommits: Int
  let clocks: ClockPlan
  let mischief: [Mischief]
  /// Between two machines that a hypervisor stops; nil: none does. A clock that stands still with its machine breaks what leases
  /// rest on, so in such worlds a majority confirms every read.
  let haltEvery: Interval?
  /// Every other node has half the election time-outs: suppliers keep settings of their own.
  let hasUnevenTimers: Bool
  /// Between two faults.
  let faultEvery: Interval
  /// When a ``Relapse`` may begin; nil if the world has none.
  let relapseAfter: Interval?
  /// Whether the world has an ``EarlierCluster``.
  let hasEarlierCluster: Bool
  /// Whether an administrator rules nations at home.
  let isPlaced: Bool
  /// Whether a ``BareMajority`` must serve before all nodes are healed.
  let healsBareMajority: Bool
  let deletesFiles: Bool

  init(_ random: inout SplitMix64, everybodyVotes: Bool = false) {
    topology = SimulatedTopology(&random, everybodyVotes: everybodyVotes)
    clients = 4 + random.below(12)
    callsPerSecond = Int64(20 + random.below(30))
    var (timing, isQuick) = Self.drawTiming(&random)
    var weather = SimulatedNetwork.Weather()
    if random.oneIn(2) { weather.lossOneIn = 10 + random.below(200) }
    if random.oneIn(2) { weather.repeatOneIn = 10 + random.below(100) }
    if random.oneIn(2) { weather.delayOneIn = 10 + random.below(200) }
    if random.oneIn(2) { weather.isOrdered = false }
    weather.jitter = [0, 100, 300, 1_000][random.below(4)]
    if isQuick { weather.delayMax = .milliseconds(100) }
    self.weather = weather
    fsyncMin = .microseconds(100)
    fsyncMax = random.interval(.microseconds(200), .milliseconds(isQuick ? 4 : 20))
    applyMax = random.interval(.microseconds(100), .milliseconds(10))
    readMax = random.interval(.microseconds(50), .milliseconds(10))
    retainedEntries = [4, 64, 256, 10_000][random.below(4)]
    knobs = Knobs(&random)
    votersMin = [1, 2, 3, 3, 3, 3][random.below(6)]
    checkpointCommits = [1, 16, 16, 200][random.below(4)]
    clocks = ClockPlan(&random, over: timing.electionMin, drift: timing.drift)
    mischief = Mischief.draw(&random)
    faultEvery = random.interval(max(.milliseconds(250), timing.electionMin), .milliseconds(2_000))
    // Drawn aside, so that all others are the worlds that they were.
    var copy = random
    var aside = SplitMix64(seed: copy.next(), stream: 1)
    hasUnevenTimers = aside.oneIn(6)
    timing.trustsClock = aside.oneIn(2)
    haltEvery = timing.trustsClock ? nil : aside.interval(.seconds(2), .seconds(20))
    let hasRelapse = aside.oneIn(2) || (everybodyVotes && aside.oneIn(2))
    relapseAfter = hasRelapse ? aside.interval(.zero, .seconds(aside.oneIn(2) ? 1 : 20)) : nil
    hasEarlierCluster = aside.oneIn(4)
    // The regression seeds depend on the number of draws.
    if hasEarlierCluster { _ = aside.oneIn(2) }
    isPlaced = everybodyVotes && topology.count >= 5 && topology.suppliers.count >= 3 && !aside.oneIn(3)
    // In the smallest pieces, the snapshots for an outdated voter alone take longer than the majority is given.
    healsBareMajority = everybodyVotes && knobs.snapshotChunkBytes >= 1_000 && !aside.oneIn(3)
    deletesFiles = aside.oneIn(3)
    if aside.oneIn(2) { knobs.countedKeysMax = [1, 3, 8][aside.below(3)] }
    if !hasUnevenTimers { timing.slowDownWhenQuiet() }
    self.timing = timing
  }

  /// A plan without random faults, and with a node's default limits.
  init(undisturbed topology: SimulatedTopology, timing: Timing, clients: Int) {
    self.topology = topology
    self.timing = timing
    self.clients = clients
    callsPerSecond = 20
    weather = SimulatedNetwork.Weather()
    fsyncMin = .milliseconds(1)
    fsyncMax = .milliseconds(5)
    applyMax = .milliseconds(1)
    readMax = .milliseconds(1)
    retainedEntries = 10_000
    knobs = Knobs()
    votersMin = 3
    checkpointCommits = 200
    clocks = ClockPlan()
    mischief = []
    haltEvery = nil
    hasUnevenTimers = false
    faultEvery = .seconds(2)
    relapseAfter = nil
    hasEarlierCluster = false
    isPlaced = false
    healsBareMajority = false
    deletesFiles = false
  }

  /// Time-outs leave room for several round trips and writes, or nobody would ever lead; how much room differs.
  private static func drawTiming(_ random: inout SplitMix64) -> (timing: Timing, isQuick: Bool) {
    let drift = [0, 10, 10, 10, 30][random.below(5)] as Int64
    func timing(heartbeat: Int64, electionMin: Int64) -> Timing {
      Timing(
        heartbeat: .milliseconds(heartbeat), electionMin: .milliseconds(electionMin),
        electionMax: .milliseconds(electionMin * 2), drift: .milliseconds(electionMin * drift / 100),
        // Longer than any link holds back what it carries.
        transfer: .milliseconds(electionMin), patience: .seconds(4))
    }
    switch random.below(8) {
    case 0: return (timing(heartbeat: 25, electionMin: 125), true)
    case 1, 2: return (timing(heartbeat: 50, electionMin: 300), false)
    case 3, 4, 5: return (timing(heartbeat: 100, electionMin: 500), false)
    default: return (timing(heartbeat: 200, electionMin: 1_000), false)
    }
  }

  func timing(of node: Int) -> Timing {
    guard hasUnevenTimers, node % 2 == 1 else { return timing }
    var timing = timing
    timing.electionMin = timing.electionMin / 2
    timing.electionMax = timing.electionMax / 2
    return timing
  }

  /// The longest that a client of so many waits between two calls.
  var thinkMax: Interval { Interval(nanoseconds: 2_000_000_000 * Int64(clients) / callsPerSecond) }
}
