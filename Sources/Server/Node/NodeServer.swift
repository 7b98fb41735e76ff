import QuartetBackup
public import QuartetBase
import QuartetGateway
import Glibc
import QuartetHTTP
import QuartetModel
public import QuartetNetwork
import QuartetClient
import QuartetRaft
import QuartetReplica
import QuartetSQLite
import QuartetStorage
import Synchronization
public import QuartetTopology
public import QuartetWire

/// Why a node could not start.
public struct NodeStartError: Error, Hashable, Sendable, CustomStringConvertible {
  /// What is wrong and what to do.
  public let description: String
  public init(_ description: String) { self.description = description }
}

/// A running node: its threads, listeners and stores.
public final class NodeServer: Sendable {
  /// Where it listens; ports given as 0 are filled in. It listens at a host name as soon as that resolves.
  public let client: Address
  public let peer: Address
  public let http: Address

  private let mailbox: Mailbox<ReactorMessage>
  private let threads: Mutex<[WorkerThread]>
  private let ending: Ending
  private let log: NodeLog

  /// What the threads leave behind.
  private final class Ending: Sendable {
    let failure = Mutex<String?>(nil)
  }

  private init(
    client: Address, peer: Address, http: Address, mailbox: Mailbox<ReactorMessage>, thread: WorkerThread, ending: Ending,
    log: NodeLog
  ) {
    self.client = client
    self.peer = peer
    self.http = http
    self.mailbox = mailbox
    threads = Mutex([thread])
    self.ending = ending
    self.log = log
  }

  /// Asks for a graceful stop: leadership is handed over, what was accepted is made durable. Returns at once.
  public func stop() { mailbox.put(.stop) }

  /// Takes the log level from `settings`, and logs the outcome.
  public func reloadLogLevel(from settings: () throws -> NodeConfiguration) { log.reloadLevel(from: settings) }

  /// Waits until the node has stopped.
  /// - Returns: why it stopped by itself; nil after ``stop()``.
  public func wait() -> String? {
    for thread in threads.withLock({ $0 }) { thread.join() }
    return ending.failure.withLock { $0 }
  }

  /// What the node tells of itself, and whether it answers reads of every keyspace. `answer` runs on the node's reactor.
  public func status(_ answer: @escaping @Sendable (NodeStatus, Bool) -> Void) {
    mailbox.put(.status(StatusQuestion(answer: answer)))
  }

  /// Opens the store, listens and starts the threads. The node serves when it belongs to a cluster and hears a leader.
  /// - Parameter clock: the date and time of this machine.
  public static func start(
    _ configuration: NodeConfiguration, storage: NodeStorage = .disk,
    clock: @escaping @Sendable () -> WallTime = { Clock.wall() }
  ) throws -> NodeServer {
    let log = NodeLog(node: configuration.node.id.name, level: configuration.logLevel, isJSON: configuration.logsJSON)
    log.info("starting with the data directory '\(configuration.dataDirectory)'")
    let tls = try configuration.tls.map { try NodeTLS($0, of: configuration.advertised, log: log) }
    for directory in [configuration.dataDirectory, configuration.backup?.directory].compactMap(\.self)
    where DataDirectoryCheck.isErasedAtStop(directory) {
      throw NodeStartError("systemd erases '\(directory)' when the node stops (PrivateTmp): choose a directory outside /tmp and /var/tmp")
    }
    var random = SystemRandomNumberGenerator()
    let (record, stores) = try storage.open(configuration) { log.warning($0) }
    if !record.damage.isEmpty { log.error("this node will not vote or stand for election until it has caught up: \(record.damage)") }
    if !record.restored.isEmpty { log.info("this node has restored data, and is waiting for 'quartet cluster init --restored'") }
    var configuration = configuration
    OpenFiles.raiseLimit()
    let clientsMax = OpenFiles.connections(within: OpenFiles.socketsMax(ofListeners: 2))
    if clientsMax < configuration.service.maxConnections {
      log.warning("at most \(clientsMax) clients are served: the system allows the process no more open files (ulimit -n)")
    }
    configuration.service.maxConnections = min(configuration.service.maxConnections, clientsMax)
    var assembly = try Assembly(configuration, log, tls, record, stores, clock, seed: random.next())
    return try assembly.start()
  }

  /// A node between opening and running.
  private struct Assembly {
    var context: NodeContext
    let record: NodeRecord
    let stores: any NodeStore
    let reactor: Reactor
    let mailbox: Mailbox<ReactorMessage>
    let clientAddress: Address
    let peerAddress: Address
    let peerListener: ListenerID
    let clientListener: ListenerID
    let states: [(group: GroupID, file: String, store: any StateStore)]

    init(
      _ configuration: NodeConfiguration, _ log: NodeLog, _ tls: NodeTLS?, _ record: NodeRecord, _ stores: any NodeStore,
      _ clock: @escaping @Sendable () -> WallTime, seed: UInt64
    ) throws {
      reactor = try Reactor()
      mailbox = Mailbox(waking: reactor.waker)
      self.stores = stores
      do { states = try stores.openStates(of: record.groups) } catch {
        throw NodeStartError(error, in: configuration.dataDirectory)
      }
      if tls == nil, record.restoredHasHadTLS || states.contains(where: { $0.store.hasHadTLS }) {
        for state in states { state.store.close() }
        stores.close()
        throw TLSError(
          "the data in '\(configuration.dataDirectory)' is from a cluster with TLS, and anybody could use it without: "
            + "add the [tls] table to the settings")
      }
      self.record = record
      let peerCertificates = PeerCertificates()
      let listenStates = ListenStates(log: log, hasTLS: tls != nil)
      (clientListener, clientAddress) = try Self.listen(
        reactor, configuration.node.clientAddress, NodeLoop.clientOptions, tls.map { TLSOptions($0.credentials) }, .client,
        listenStates)
      reactor.limit(clientListener, toSockets: OpenFiles.socketsMax(ofListeners: 2))
      (peerListener, peerAddress) = try Self.listen(
        reactor, configuration.node.peerAddress, NodeLoop.peerOptions, tls.map { peerCertificates.options($0.credentials) },
        .peer, listenStates)
      reactor.limit(peerListener, toSockets: OpenFiles.peerSocketsMax)
      // Ports given as 0 are known now; clients and peers are told the real ones.
      var configuration = configuration
      configuration.node.clientAddress = clientAddress.description
      configuration.node.peerAddress = peerAddress.description
      context = NodeContext(
        configuration: configuration, log: log, warnings: LastingWarnings(log: log), clock: clock, started: Clock.now(),
        gauge: DiskGauge(), usage: UsageGauge(),
        logQueue: BlockingQueue(), stateQueue: BlockingQueue(), snapshotQueue: BlockingQueue(),
        readers: ReaderPool(
          threadCount: configuration.storage.readerThreads, hasSpare: configuration.backup != nil, mailbox: mailbox),
        seed: seed,
        tls: tls, peerCertificates: peerCertificates, listenStates: listenStates)
    }

    private static func listen(
      _ reactor: Reactor, _ text: String, _ options: ConnectionOptions, _ tls: TLSOptions?, _ port: ListenStates.Port,
      _ states: ListenStates
    ) throws -> (ListenerID, Address) {
      let address = try Address(parsing: text)
      do {
        return try reactor.listen(
          on: address, options: options.loopbackOnly(if: tls == nil), tls: tls, report: states.report(port, at: address))
      } catch {
        throw NodeStartError("cannot listen at \(text) for the \(port) address: \(error); check that the port is free and that this user may bind it")
      }
    }

    mutating func start() throws -> NodeServer {
      let gateway = try startGateway()
      context.configuration.node.httpAddress = gateway.address.description
      context.directoryWarnings = DataDirectoryCheck.warnings(
        data: context.configuration.dataDirectory, backups: context.configuration.backup?.directory)
      for warning in context.directoryWarnings { context.log.warning(warning) }
      if let warning = context.certificateWarning { context.log.warning(warning) }
      if context.tls == nil, let warning = NodeWarnings.missingTLS(context.configuration) { context.log.warning(warning) }
      let replicas = context.makeReplicas(record, states.map(\.store), at: Clock.now())
      for (group, file, store) in states {
        guard let damage = store.damage else { continue }
        context.log.error("keyspace \(replicas.keyspace(of: group)) starts out of service, \(file): \(damage)")
      }
      let loop = NodeLoop(
        reactor, mailbox, context, record, replicas, PeerLinks(listener: peerListener), clientListener: clientListener)
      let workers = try startWorkers()
      let context = context
      let rule = Retention(
        history: context.configuration.history, node: context.configuration.node.id.name, client: gateway.client, mailbox: mailbox)
      let retention = Task { await rule.run() }
      let ending = Ending()
      let handed = Handover(value: loop)
      let stores = Handover(value: stores)
      let thread = try WorkerThread(name: "reactor") {
        let loop = handed.value
        loop.reactor.run(loop)
        retention.cancel()
        context.backupQueue.close()
        gateway.server.stop()
        gateway.client.close()
        context.logQueue.close()
        context.stateQueue.put(.close)
        context.stateQueue.close()
        context.snapshotQueue.close()
        stores.value.stopVerifying()
        context.readers.queue.close()
        for worker in workers { worker.join() }
        stores.value.close()
        ending.failure.withLock { $0 = loop.failure }
        context.log.info("stopped")
      }
      context.log.info(
        "version \(Versions.program) started, boot \(record.bootCount), store \(record.store), client \(clientAddress), "
          + "peer \(peerAddress), http \(gateway.address)\(context.tls == nil ? ", without TLS" : ", with TLS")")
      if !Build.isOptimised { context.log.warning("this program is \(Build.unoptimisedNotice)") }
      return NodeServer(
        client: clientAddress, peer: peerAddress, http: gateway.address, mailbox: mailbox, thread: thread, ending: ending,
        log: context.log)
    }

    private func startWorkers() throws -> [WorkerThread] {
      var workers: [WorkerThread] = []
      let logThread = Handover(
        value: LogThread(
          stores: stores, queue: context.logQueue, mailbox: mailbox, gauge: context.gauge,
          recordFsync: context.metrics.recordFsync))
      workers.append(try WorkerThread(name: "log") { logThread.value.run() })
      let stateThread = Handover(
        value: StateThread(
          queue: context.stateQueue, mailbox: mailbox, readers: context.readers, gauge: context.gauge,
          received: context.snapshotQueue, lowSpaceBytes: UInt64(context.configuration.storage.lowSpaceBytes)))
      workers.append(try WorkerThread(name: "state") { stateThread.value.run() })
      let snapshotThread = Handover(
        value: SnapshotThread(stores: stores, queue: context.snapshotQueue, mailbox: mailbox))
      workers.append(try WorkerThread(name: "snapshot") { snapshotThread.value.run() })
      for number in 0..<context.readers.threadCount {
        let reader = Handover(value: try stores.log.makeReader())
        let pool = context.readers
        workers.append(try WorkerThread(name: "reader-\(number)") { pool.run(number, log: reader.value) })
      }
      if record.genesis != nil {
        let worker = StateWorker(stores, states: states)
        context.stateQueue.put(.begin(Handover(value: worker), record.groups.map(\.group)))
      }
      if let settings = context.configuration.backup {
        let thread = BackupThread(
          settings: settings, name: SeriesName.writer(context.configuration.node.id.name, store: record.store),
          dataDirectory: context.configuration.dataDirectory, queue: context.backupQueue, mailbox: mailbox,
          readers: context.readers, log: context.log, warnings: context.warnings)
        _ = try WorkerThread(name: "backup") { thread.run() }
      }
      // The start may have found no room.
      context.logQueue.put(.takeReserve)
      let usageThread = Handover(
        value: UsageThread(stores: stores, context: context, waker: reactor.waker, mailbox: mailbox))
      workers.append(try WorkerThread(name: "usage") { usageThread.value.run() })
      return workers
    }

    private func startGateway() throws -> (server: HTTPServer, client: QuartetClient, address: Address) {
      let configuration = context.configuration
      let client = try QuartetClient(
        nodes: [clientAddress.description] + configuration.peers.map(\.clientAddress),
        options: QuartetClient.Options(
          name: "gateway of \(configuration.node.id)", preferredNode: configuration.node.id.name),
        credentials: context.tls?.credentials)
      let mailbox = mailbox
      let state = context.tls.map { tls -> @Sendable () -> Gateway.TLSState in { tls.gatewayState } }
      let refused: @Sendable (String) -> Void = { [tls = context.tls] in tls?.noteRefusal($0) }
      let certificates: Gateway.CallerCertificates = { [tls = context.tls] in
        tls.map { $0.seen.callers(at: Clock.wall(), revocations: $0.credentials.revocations) } ?? []
      }
      let gateway = Gateway(
        client: client, node: configuration.node.id.name, tls: state, noteRefusal: refused,
        refusals: context.tls?.gatewayRefusals ?? GatewayRefusals(),
        etcdKeyspace: configuration.service.etcdKeyspace?.description, certificates: certificates,
        localMetrics: context.metrics, notePagedRange: SlowRequestReporter(context).notePagedRange
      ) { answer in
        mailbox.put(.status(StatusQuestion(answer: answer)))
      }
      var limits = HTTPLimits()
      limits.headerBytesMax = configuration.service.httpHeaderBytesMax
      limits.bodyBytesMax = configuration.service.httpBodyBytesMax
      limits.largeBodyBytes = 512 << 10
      limits.idleTimeout = configuration.service.httpIdle
      limits.requestTimeout = configuration.service.httpRequestMax
      limits.connectionsMax = min(limits.connectionsMax, configuration.service.maxConnections)
      limits.socketsMax = OpenFiles.socketsMax(ofListeners: 2)
      let text = configuration.node.httpAddress
      let tls = context.tls.map { [log = context.log] tls in
        var options = HTTPServer.TLS(tls.credentials) { log.failure("an HTTP connection from", $0, $1) }
        options.shown = { tls.seen.note($0, at: Clock.wall()) }
        return options
      }
      let address = try Address(parsing: text)
      let server = HTTPServer(
        address: address, limits: limits, tls: tls, proving: gateway.proof, refusing: Gateway.response(to:)
      ) { request, responder in
        gateway.handle(request, responder)
      }
      do {
        return (server, client, try server.start(report: context.listenStates.report(.http, at: address)))
      } catch {
        throw NodeStartError("cannot listen at \(text) for HTTP: \(error); check that the port is free and that this user may bind it")
      }
    }
  }
}

/// A question to the reactor that is answered there.
struct StatusQuestion: Sendable {
  let answer: @Sendable (NodeStatus, Bool) -> Void
}
