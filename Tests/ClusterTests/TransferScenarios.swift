import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetServerSupport

/// A keyspace that loses answers, and delivers some writes only after its caller has given up.
private final class Unreliable: KeyValueStore {
  private let store: any KeyValueStore
  private let state: Mutex<(random: SplitMix64, delayed: [(CommandBody, WriteOptions)])>

  var name: String { store.name }

  init(_ store: any KeyValueStore, seed: UInt64) {
    self.store = store
    state = Mutex((SplitMix64(seed: seed), []))
  }

  private func lost(_ outcome: Outcome) -> QuartetError {
    QuartetError(code: .unavailable, outcome: outcome, message: "")
  }
  private func draw() -> Int { state.withLock { $0.random.below(10) } }

  func deliverDelayed() async {
    for (command, options) in state.withLock({ exchange(&$0.delayed, with: []) }) {
      _ = try? await store.write(command, options: options)
    }
  }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    await Task.yield()
    switch draw() {
    case 0: throw lost(.notApplied)
    case 1, 2: await deliverDelayed()
    default: break
    }
    return try await store.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    try await store.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    await Task.yield()
    switch draw() {
    case 0: _ = try await store.write(command, options: options)
    case 1: state.withLock { $0.delayed.append((command, options)) }
    default: return try await store.write(command, options: options)
    }
    throw lost(.unknown)
  }
}

/// Moves money between accounts. Two clients make each transfer at once, and both retry it.
private func transferMoney(through stores: [any KeyValueStore], transfers: Int, seed: UInt64) async throws {
  let accounts = (0..<4).map { "account/\($0)" }
  for account in accounts { try await stores[0].put(account, json: 100) }
  let clients = stores.enumerated().map { Unreliable($1, seed: seed + UInt64($0)) }
  var random = SplitMix64(seed: seed)
  let plan = (0..<transfers).map { _ in
    (key: random.identifier(), from: random.below(4), by: 1 + random.below(3), sum: random.below(50))
  }
  try await withThrowingDiscardingTaskGroup { group in
    for (place, client) in clients.enumerated() {
      group.addTask {
        for (number, transfer) in plan.enumerated() where [0, 1].contains((number + place) % clients.count) {
          while true {
            do {
              try await client.transact(request: transfer.key) { draft in
                var balances: [Int] = []
                for account in accounts { balances.append(try await draft.get(account, as: Int.self) ?? 0) }
                #expect(balances.reduce(0, +) == 400, "seed \(seed)")
                let to = (transfer.from + transfer.by) % 4
                try draft.put(accounts[transfer.from], json: balances[transfer.from] - transfer.sum)
                try draft.put(accounts[to], json: balances[to] + transfer.sum)
              }
              break
            } catch let error as QuartetError where error.isRetryable {}
          }
        }
      }
    }
  }
  for client in clients { await client.deliverDelayed() }
  var expected = [100, 100, 100, 100]
  for transfer in plan {
    expected[transfer.from] -= transfer.sum
    expected[(transfer.from + transfer.by) % 4] += transfer.sum
  }
  #expect(try await stores[0].get(accounts).value.map { try $0?.json(as: Int.self) } == expected, "seed \(seed)")
}

@Suite("Transfers by closures, in memory", .hangLimit)
struct TransferSeedTests {
  @Test(arguments: ChosenSeeds.or(0..<10))
  func appliesOnce(seed: UInt64) async throws {
    try await transferMoney(through: Array(repeating: MemoryKeyspace("wales"), count: 4), transfers: 20, seed: seed)
  }
}

extension ClusterScenarios {
  @Suite("Transfers by closures", .serialized)
  struct Transfers {
    @Test("The sum stays, and each transfer applies once, through lost answers and changes of leader")
    func leaderChanges() async throws {
      try await LabCluster.with(LabCluster.Options().onThreeNodes) { lab in
        let clients = try (0..<4).map { _ in try QuartetClient(nodes: lab.nodes.map(\.client)) }
        defer { for client in clients { client.close() } }
        let changes = Task {
          while !Task.isCancelled {
            try? await clients[0].transferLeadership(of: "system")
            try? await Task.sleep(for: .milliseconds(150))
          }
        }
        defer { changes.cancel() }
        let before = try await clients[0].keyspace("system").get("account").origin.term
        try await transferMoney(through: clients.map { $0.keyspace("system") }, transfers: 40, seed: 1)
        #expect(try await clients[0].keyspace("system").get("account").origin.term > before)
      }
    }
  }
}
