import QuartetBase
import QuartetBenchmarking
import QuartetClientCore
import QuartetModel
import QuartetNetwork
import QuartetWire
import Synchronization

/// `--protocol thin`: one thread that sends the puts of many clients, as a thread of pgbench does.
///
/// Each client has its own sockets and session, and runs the library's state machine. The library's thread for each
/// instance, and its task for each call, are left out, because they compete with the servers for the processors.
final class ThinGenerator: ReactorHandler {
  private struct Client {
    let number: Int
    var machine: ClientMachine
    var operations: OperationStream
    var random: SplitMix64
    var connections: [LinkID: ConnectionID] = [:]
    var putsSent: Int = 0
    /// When the put that is in flight began.
    var begun: Moment = .zero
  }

  private static let options: ConnectionOptions = ConnectionOptions(outputBytesMax: 8 << 20).loopbackOnly(if: true)

  private let reactor: Reactor
  private let driver: QuartetDriver
  private let shard: Shard
  private var clients: [Client]
  private var links: [ConnectionID: (client: Int, link: LinkID)] = [:]
  private var events: [(client: Int, event: ClientEvent)] = []
  private var effects: [ClientEffect] = []
  private var scratch: ByteWriter = ByteWriter()
  private var activeClients: Int

  /// Runs the driver's clients on one thread for each processor, until the shards' window ends.
  static func run(_ driver: QuartetDriver, addresses: [String], into shards: [Shard]) async throws {
    let threads: Int = driver.options.generatorThreads
    try await withThrowingTaskGroup(of: Void.self) { group in
      for thread in 0..<threads {
        let numbers: [Int] = Array(stride(from: thread, to: driver.options.clients, by: threads))
        let shard: Shard = shards[thread % shards.count]
        let (ended, end) = AsyncStream.makeStream(of: Never.self)
        let reactor: Reactor = try Reactor()
        let generator: ThinGenerator = ThinGenerator(reactor, driver, numbers, addresses: addresses, shard: shard)
        let worker: WorkerThread = try WorkerThread(name: "bench-thin") {
          reactor.run(generator)
          end.finish()
        }
        group.addTask {
          for await _ in ended {}
          worker.join()
        }
      }
      try await group.waitForAll()
    }
  }

  private init(_ reactor: Reactor, _ driver: QuartetDriver, _ numbers: [Int], addresses: [String], shard: Shard) {
    self.reactor = reactor
    self.driver = driver
    self.shard = shard
    activeClients = numbers.count
    let options: RunOptions = driver.options
    clients = numbers.map { number in
      let configuration = ClientConfiguration(
        addresses: addresses, name: "quartet-bench-\(number)", timeout: options.operationTimeout)
      return Client(
        number: number, machine: ClientMachine(configuration, seed: UInt64.random(in: 0...UInt64.max)),
        operations: driver.operations(of: number), random: driver.valueSource(of: number))
    }
    for client in clients.indices {
      events.append((client, .started))
      beginPut(client, at: Clock.now())
    }
  }

  func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {
    preconditionFailure("the generator has no listener")
  }

  func connected(_ connection: ConnectionID) {
    guard let (client, link) = links[connection] else { return }
    reactor.send(connection, ConnectionPreamble(role: .client).encoded)
    events.append((client, .connected(link)))
  }

  func received(_ connection: ConnectionID, bytes: inout InputBuffer) {
    guard let (client, link) = links[connection] else { return bytes.removeAll() }
    do {
      while let payload = try bytes.nextFrameInPlace(max: QuartetWire.Frame.maximum) {
        events.append((client, .received(link, try ClientReply(payload: payload))))
      }
    } catch {
      bytes.removeAll()
      reactor.close(connection)
    }
  }

  func closed(_ connection: ConnectionID, reason: CloseReason) {
    guard let (client, link) = links.removeValue(forKey: connection) else { return }
    clients[client].connections[link] = nil
    events.append((client, .closed(link, reason: "\(reason)")))
  }

  func turn(at now: Moment) -> Moment {
    handleEvents(at: now)
    for client in clients.indices where clients[client].machine.deadline <= now { events.append((client, .tick)) }
    handleEvents(at: now)
    if activeClients == 0 { reactor.stop() }
    return clients.indices.reduce(.never) { min($0, clients[$1].machine.deadline) }
  }

  /// The end of a put appends the event that begins the next one.
  private func handleEvents(at now: Moment) {
    var position: Int = 0
    while position < events.count {
      let (client, event) = events[position]
      clients[client].machine.handle(event, at: now, into: &effects)
      for effect in effects { carryOut(effect, of: client) }
      effects.removeAll(keepingCapacity: true)
      position += 1
    }
    events.removeAll(keepingCapacity: true)
  }

  private func carryOut(_ effect: ClientEffect, of client: Int) {
    switch effect {
    case .connect(let link, let text):
      guard let address = try? Address(parsing: text) else {
        return events.append((client, .closed(link, reason: "'\(text)' is not an address")))
      }
      let connection: ConnectionID = reactor.connect(to: address, options: Self.options)
      links[connection] = (client, link)
      clients[client].connections[link] = connection
    case .connectThrough(let link, _, _): events.append((client, .closed(link, reason: "the generator uses no relay")))
    case .disconnect(let link):
      if let connection = clients[client].connections[link] { reactor.close(connection, afterFlush: true) }
    case .send(let link, let request):
      guard let connection = clients[client].connections[link] else { return }
      scratch.removeAll()
      QuartetWire.Frame.append(request, to: &scratch)
      reactor.send(connection, contentsOf: scratch)
    case .finish(_, let result, _): endPut(client, with: result)
    }
  }

  private func beginPut(_ client: Int, at now: Moment) {
    let number: Int = clients[client].number
    clients[client].putsSent += 1
    clients[client].begun = now
    let sequence: Int = clients[client].putsSent
    let key: Key = driver.key(clients[client].operations.next().key)
    let value = Value(QuartetDriver.value(number, sequence, size: driver.options.valueSize, &clients[client].random))
    let write = Write(.transaction(Transaction(success: [.put(key: key, value: value, wantsPrevious: false)])))
    let call = Call(.write(keyspace: driver.keyspaceName(of: number), write))
    events.append((client, .call(CallID(UInt64(sequence)), call)))
  }

  private func endPut(_ client: Int, with result: Result<ClientReply, CallFailure>) {
    let now: Moment = Clock.now()
    let begun: Moment = clients[client].begun
    let failure: String? = Self.failure(of: result)
    shard.state.withLock { state in
      let payload: Int = failure == nil ? driver.options.valueSize : 0
      state.recorder.record(.put, intended: begun, begun: begun, end: now, failure: failure, payload: payload)
      if failure == nil { state.successes += 1 }
    }
    if shard.isOpen(at: now) { return beginPut(client, at: now) }
    events.append((client, .closing))
    activeClients -= 1
  }

  private static func failure(of result: Result<ClientReply, CallFailure>) -> String? {
    switch result {
    case .failure(let failure): return "\(failure.code) (\(failure.outcome))"
    case .success(let reply):
      guard case .applied(let bytes, _) = reply.body, (try? CommandResult(bytes: bytes))?.succeeded == true else {
        return "refused"
      }
      return nil
    }
  }
}
