internal import QuartetBase
internal import QuartetRaft
internal import QuartetReplica
internal import QuartetSQLite
internal import QuartetWire

/// Copies the commands that a write is about to delete from the log to ``TruncatedFiles``.
///
/// If too many disks were rolled back, these commands may be the last copy of acknowledged writes. Usually they are
/// not, so a failure to copy them is only logged.
struct TruncationKeeper {
  let files: TruncatedFiles
  var groups: [Genesis.Group]
  var bytesMax = TruncatedFiles.bytesMax
  var warn: @Sendable (String) -> Void = { _ in }

  /// Saves the commands that `operations` will delete. Call this outside a transaction, because SQLite may abort one
  /// when a read fails.
  /// - Returns: warnings about commands that were not saved. They apply only once the deletion commits.
  func keep(before operations: [LogOperation], _ shapes: [GroupShape], _ tables: [GroupTable]) -> [String] {
    let starts = Self.deletions(in: operations)
    guard !starts.isEmpty else { return [] }
    var losses: [String] = []
    for (shape, table) in zip(shapes, tables) {
      guard let start = starts[shape.group], case let from = max(start, shape.first), from <= shape.last.index,
        let keyspace = groups.first(where: { $0.group == shape.group })?.keyspace
      else { continue }
      func lose(through: LogIndex, _ reason: String) {
        losses.append(
          "could not save a copy of truncated log entries \(from) to \(through) of '\(keyspace)': \(reason)"
        )
      }
      let commands = newestCommands(in: from...shape.last.index, of: table, lose)
      do throws(StorageError) { try files.keep(commands, of: keyspace) } catch {
        lose(through: shape.last.index, "\(error)")
      }
      do throws(StorageError) {
        try files.trim(to: bytesMax) {
          warn("deleted the saved copy of truncated log entries \($0.id) to limit disk usage")
        }
      } catch { warn("cannot delete the oldest saved copies of truncated log entries: \(error)") }
    }
    return losses
  }

  /// Returns the first index to save, for each group whose log the operations truncate.
  private static func deletions(in operations: [LogOperation]) -> [GroupID: LogIndex] {
    var starts: [GroupID: LogIndex] = [:]
    func note(_ group: GroupID, _ from: LogIndex) { starts[group] = min(from, starts[group] ?? from) }
    for operation in operations {
      switch operation {
      case .write(let writes):
        for write in writes { if let from = write.persist.truncateFrom { note(write.group, from) } }
      case .install(let group, _, _, let commit): note(group, commit + 1)
      // A divergent history is normally exported from its state file. If that file is unreadable (`keys` is nil), save
      // the history's commands from the log, so that an operator can export those instead.
      case .setAside(let aside) where aside.keys == nil: note(aside.group, aside.from)
      default: break
      }
    }
    return starts
  }

  /// Returns the newest commands in `range`, which are the least likely to exist on other nodes. They are limited to a
  /// quarter of `bytesMax`, so that one truncation neither blocks log writes for long nor evicts all earlier files.
  private func newestCommands(
    in range: ClosedRange<LogIndex>, of table: GroupTable, _ lose: (_ through: LogIndex, _ reason: String) -> Void
  ) -> [Entry] {
    var (commands, row, bytes) = ([Entry](), [Entry](), 0)
    var index = range.upperBound
    while index >= range.lowerBound {
      if row.isEmpty { row = GroupTable.readableEntries((try? table.row(holding: index)) ?? []).entries }
      guard let entry = row.popLast(), entry.index == index else {
        lose(index, "the log cannot be read")
        break
      }
      if entry.kind == .command {
        bytes += StoredEntry(entry).byteCount
        guard bytes <= bytesMax / 4 else {
          lose(index, "the commands exceed the size limit")
          break
        }
        commands.append(entry)
      }
      index = index - 1
    }
    return commands.reversed()
  }
}
