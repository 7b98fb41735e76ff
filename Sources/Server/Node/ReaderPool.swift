import QuartetBase
import QuartetNetwork
import QuartetRaft
import QuartetReplica
import Synchronization
import QuartetWire

/// Threads that read: queries of clients, digests, and entries for laggards. Never the reactor, never the applier.
final class ReaderPool: Sendable {
  enum Request: Sendable {
    case read(ReadJob, since: Moment = Clock.now())
    case load(GroupID, LogLoad)

    /// Whether it is done before a caller would notice.
    var isShort: Bool {
      switch self {
      case .read(let job, _): if case .query(let query) = job.work { !query.isWide } else { false }
      case .load: true
      }
    }
  }

  private struct Slot: @unchecked Sendable {
    // Sendable because each reader is taken out and used by exactly one thread: the one whose number it was made for.
    var generation: UInt64
    var readers: [any StateReader]
  }

  /// The readers of one thread.
  private struct Readers {
    let number: Int
    private var opened: [GroupID: (generation: UInt64, reader: any StateReader)] = [:]

    init(number: Int) { self.number = number }

    /// - Parameter slot: of the group, as it is now.
    mutating func reader(of group: GroupID, _ slot: Slot?) throws(StorageError) -> any StateReader {
      // At a start the state's thread is still opening them. That says nothing of the file, which an error that speaks of
      // damage would cost its replica.
      guard let slot else { throw .locked(holder: nil) }
      guard number < slot.readers.count else {
        opened[group] = nil
        throw .corrupt(what: "there is no state file to read")
      }
      if let present = opened[group], present.generation == slot.generation { return present.reader }
      opened[group] = (slot.generation, slot.readers[number])
      return slot.readers[number]
    }
  }

  /// A query that waited longer is refused unread: its caller may be gone, and those behind it are about to be. Where more
  /// is asked than can be read, a queue that is worked off in any case comes to answer nobody in time.
  static let patience = Interval.milliseconds(500)
  /// Short requests that are served between two slices of long ones, and how far back in the queue they are looked for.
  private static let shortMax = 64

  let threadCount: Int
  /// Whether each state has one more reader, for the thread that writes backups.
  let hasSpare: Bool
  let queue = BlockingQueue<Request>()
  private let mailbox: Mailbox<ReactorMessage>
  private let slots = Mutex<[GroupID: Slot]>([:])

  init(threadCount: Int, hasSpare: Bool = false, mailbox: Mailbox<ReactorMessage>) {
    self.threadCount = threadCount
    self.hasSpare = hasSpare
    self.mailbox = mailbox
  }

  /// Puts readers of a state file that was just opened in place of the old ones.
  func replace(_ group: GroupID, _ readers: [any StateReader]) {
    let slot = Slot(generation: 0, readers: readers)
    slots.withLock { slots in
      let generation = (slots[group]?.generation ?? 0) + 1
      slots[group] = Slot(generation: generation, readers: slot.readers)
    }
  }

  /// Returns nil while the group has no state that can be read.
  func spare(of group: GroupID) -> (any StateReader)? { slots.withLock { $0[group] }?.readers.dropFirst(threadCount).first }

  /// The body of reader thread `number`.
  func run(_ number: Int, log: any LogReader) {
    var readers = Readers(number: number)
    while let request = queue.takeFirst() {
      serve(request, &readers, log)
      if !request.isShort { serveShort(&readers, log) }
    }
  }

  /// Short reads of one group that wait together share a read transaction, and wake the reactor once.
  private func serveTogether(_ first: ReadJob, _ reader: any StateReader) {
    var jobs = [first]
    var messages: [ReactorMessage] = []
    let now = Clock.now()
    queue.takeLeading(Self.shortMax) { request in
      guard case .read(let job, let since) = request, job.group == first.group, request.isShort, now - since <= Self.patience
      else { return false }
      jobs.append(job)
      return true
    }
    reader.together {
      for job in jobs {
        let isOverdue = Clock.now() - now > Self.patience
        messages.append(done(job, isOverdue ? .failed(.storage(.locked(holder: nil))) : reader.result(of: job.work)))
      }
    }
    mailbox.put(contentsOf: messages)
  }

  private func serve(_ request: Request, _ readers: inout Readers, _ log: any LogReader) {
    switch request {
    case .load(let group, let load): mailbox.put(self.load(group, load, log))
    case .read(let job, let since):
      if case .query = job.work, Clock.now() - since > Self.patience {
        mailbox.put(done(job, .failed(.storage(.locked(holder: nil)))))
        return
      }
      let result: ReadDone.Result
      do throws(StorageError) {
        let reader = try readers.reader(of: job.group, slots.withLock { $0[job.group] })
        guard !request.isShort else { return serveTogether(job, reader) }
        result = reader.result(of: job.work)
      } catch {
        result = .failed(.storage(error))
      }
      mailbox.put(done(job, result))
    }
  }

  /// Lets short requests pass the queued slices of long reads, so that they wait for one slice at most.
  private func serveShort(_ readers: inout Readers, _ log: any LogReader) {
    for _ in 0..<Self.shortMax {
      guard let request = queue.takeWaiting(within: Self.shortMax, where: \.isShort) else { return }
      serve(request, &readers, log)
    }
  }

  /// EIO on a reader's thread is as much the end of the process as on any other.
  private func done(_ job: ReadJob, _ result: ReadDone.Result) -> ReactorMessage {
    if case .failed(.storage(let error)) = result, error.isFatal { return .storageFailed(StorageFailure(error, of: "state file")) }
    return .readDone(ReadDone(id: job.id, group: job.group, result: result))
  }

  private func load(_ group: GroupID, _ load: LogLoad, _ log: any LogReader) -> ReactorMessage {
    do throws(StorageError) {
      let entries = try log.entries(group, from: load.from, through: load.through, bytesMax: load.bytesMax)
      return .loaded(group, load, entries)
    } catch .compacted {
      return .loaded(group, load, nil)
    } catch .corrupt {
      return .logDamaged(group, load)
    } catch {
      return .storageFailed(StorageFailure(error, of: "raft.db"))
    }
  }
}
