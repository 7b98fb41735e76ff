import QuartetBackup
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel

extension RetentionJob {
  /// Replaces a call with its stub. If the call has changed since it was read, restores all its rows and returns false.
  func archive(_ call: ArchivableCallCollector.Call, in file: String) async throws -> Bool {
    guard let move = CallArchiveEdits(call.address, call.rows, in: file, secrets: cluster.secrets) else { return false }
    let record: RequestRecord = RequestRecord(
      RetentionOperation.archive, id: .random(), by: cluster.agent, at: try await cluster.now())
    do {
      try await apply([move.stubbing(as: record)] + move.removal)
      // Check for resources added to the call meanwhile. Adding one does not change the Encounter's row, so the
      // transactions' conditions cannot detect it.
      if try await call.remaining.isSuperset(of: cluster.parts(of: call.address)) { return true }
    } catch is ConcurrentChangeError {
      // Fall through to the recall, which restores the rows deleted so far.
    }
    _ = try await recall(move)
    return false
  }

  /// Restores a call's archived rows. Returns the resources for which the cluster keeps its own, different version.
  func recall(_ move: CallArchiveEdits) async throws -> [ResourceAddress] {
    while true {
      var current: RowSet = try await cluster.read(resources: move.addresses)
      guard let call = current.resource(move.call.address) else {
        throw EncounterError(
          .notFound, "the archived call's Encounter is missing or corrupt in the cluster",
          about: ["\(move.call.address)"])
      }
      current.add(try await cluster.read(current.requestRows(of: call)))
      let plan: (groups: [[RowEdit]], differing: [ResourceAddress]) = move.recall(over: current)
      do { try await apply(plan.groups) } catch is ConcurrentChangeError {
        // Retry if a row really has changed. If none has, the edit failed because a row is corrupt.
        let rows: RowSet = try await cluster.read(resources: move.addresses)
        if rows.rows.contains(where: { current.rows[$0] != $1 }) { continue }
        throw EncounterError(
          .damaged, "one of the call's resources is corrupt: run 'quartet encounters check'", about: ["\(call.address)"]
        )
      }
      return plan.differing
    }
  }

  /// Completes or rolls back the calls that an interrupted job left half archived. Returns a message for each that
  /// failed.
  func finishMoves(from storage: ArchiveStorage) async throws -> [String] {
    var problems: [String] = []
    for nation in Nation.allCases {
      try await cluster.scan(Keys.archiving, of: nation) { markers in
        for marker in markers {
          guard let id = ResourceID(marker.key.parts[2]) else { continue }
          let call: ResourceAddress = ResourceAddress(R4.Encounter.type, id, in: nation)
          guard let file = ArchiveMove(marker.value?.bytes ?? [])?.file else {
            problems.append(
              "\(call) is half archived, and the row naming its archive file is corrupt: run 'quartet archive recall'"
            )
            continue
          }
          do { try await finishMove(of: call, file, storage) } catch let error as ArchiveError {
            problems.append("\(call) is half archived after an interrupted job, and could not be repaired: \(error)")
          }
        }
      }
    }
    return problems
  }

  private func finishMove(of call: ResourceAddress, _ file: String, _ storage: ArchiveStorage) async throws {
    let move: CallArchiveEdits = try storage.read(file).move(of: call, in: file, secrets: cluster.secrets)
    let isStub: Bool = try await cluster.read(resources: [call]).resource(call)?.archiveFile == file
    // Finish deleting the call from the cluster only if both archive directories have a readable copy of its file.
    // Otherwise restore the call to the cluster, so that its data still exists in two places.
    if isStub, (try? storage.requireCopyInEachDirectory(file)) != nil {
      do { return try await apply(move.removal) } catch is ConcurrentChangeError {
        // Fall through to the recall, which restores the rows deleted so far.
      }
    }
    _ = try await recall(move)
  }
}

extension ArchiveContents {
  func move(of call: ResourceAddress, in file: String, secrets: IndexKeys) throws(ArchiveError) -> CallArchiveEdits {
    guard let move = CallArchiveEdits(call, calls[call], in: file, secrets: secrets) else {
      throw ArchiveError(
        .notThere, "the file '\(file)' does not contain the call. If an erasure was undone, see cluster/ERASURE.md")
    }
    return move
  }
}
