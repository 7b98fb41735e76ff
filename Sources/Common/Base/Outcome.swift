/// What the caller may assume about a write that did not return a result. There is no fourth answer.
public enum Outcome: UInt8, Hashable, Sendable, CustomStringConvertible, CaseIterable {
  /// It has had no effect and never will.
  case notApplied = 1
  /// It has had its effect, once.
  case applied = 2
  /// Either may hold; ask `outcome(of:)`, or send it again with the same request id.
  case unknown = 3

  public var description: String {
    switch self {
    case .notApplied: "notApplied"
    case .applied: "applied"
    case .unknown: "unknown"
    }
  }
}

/// What a store can fail with. Each has one right answer.
public enum StorageError: Error, Hashable, Sendable, CustomStringConvertible {
  /// Reading or writing failed, or fsync did: the process says so and stops. `code` is errno or, if SQLite
  /// found the fault itself, the negative of its extended code.
  case io(code: Int32, what: StaticText)
  /// No space is left. What was accepted stays pending, in order, and is tried again.
  case full(what: StaticText)
  /// Bytes on disk are not what was written: the replica leaves service and repairs from peers.
  case corrupt(what: StaticText)
  /// The range is below the start of the log.
  case compacted(first: LogIndex)
  /// Another process or another holder in this one has it: the data directory, or a database file. `holder` is its pid
  /// where the system tells it. Nothing was changed; the caller stops or asks a human.
  case locked(holder: Int32?)
  /// The file was written by another version of the program.
  case unknownFormat(version: UInt32)

  public var description: String {
    switch self {
    case .io(13, let what): "permission denied at \(what): check the owner of the directory and its files"
    case .io where isMissing: "a file or directory is missing"
    case .io(let code, let what): "input or output failed at \(what): \(Self.cause(code))"
    case .full(let what): "no space left at \(what)"
    case .corrupt(let what): "data on disk is corrupt: \(what)"
    case .compacted(let first): "the log begins at \(first)"
    case .locked(let holder): holder.map { "in use by process \($0)" } ?? "already locked and in use"
    case .unknownFormat(let version): "format version \(version) is not one that this program reads"
    }
  }

  /// Linux's error numbers in words, with what to check.
  private static func cause(_ code: Int32) -> String {
    switch code {
    case ..<0: "SQLite reports error \(-code)"
    case 1: "the operation is not permitted; check the files' attributes and the service's sandbox"
    case 2: "a file or directory is missing"
    case 5: "the device reports an I/O error; check the kernel's log"
    case 6, 19: "the device is gone"
    case 12: "there is not enough memory"
    case 21: "a directory stands in a file's place"
    case 23: "the machine has too many open files"
    case 24: "the process has too many open files; raise its limit (ulimit -n, or LimitNOFILE)"
    case 27: "the file is too large"
    case 28: "the disk has no space or no inodes left"
    case 30: "the file system is read-only; check the kernel's log, and remount it"
    case 107, 110, 112, 116: "the network file system is disconnected"
    case 117: "the file system is corrupt; run fsck"
    case 122: "the disk quota is used up"
    default: "system error \(code)"
    }
  }
}
