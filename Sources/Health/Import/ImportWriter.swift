import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON

/// Stores batches of resources, each in one transaction.
struct ImportWriter: Sendable {
  let encounters: StoreContext
  let options: ImportOptions
  let agent: Agent
  let clock: @Sendable () -> Instant

  struct Batch: Sendable {
    var number: Int
    var nation: Nation
    /// True if an imported resource may overwrite a stored version that differs from it.
    var replaces: Bool
    var items: [ImportItem] = []
    var cost = 0
    var bytes = 0
    /// Mixed into request ids to make them unique to this import's inputs and, under `--replace`, to this run.
    var salt: Identifier

    static var costMax: Int { 100 }
    static var bytesMax: Int { 512 << 10 }

    mutating func add(_ item: ImportItem) {
      items.append(item)
      cost += item.cost
      bytes += item.bytes
    }

    func hasRoom(for item: ImportItem) -> Bool {
      // Do not batch an item that adds details to a patient record with a different item for the same record. The
      // cluster's warnings identify only the record, so the report could not say which of the two items caused them.
      if item.addition != nil, items.contains(where: { $0.record == item.record && $0.digest != item.digest }) {
        return false
      }
      return items.isEmpty || cost + item.cost <= Self.costMax && bytes + item.bytes <= Self.bytesMax
    }
  }

  struct BatchWriteResult: Sendable {
    var batch: Batch
    /// The rejected items, keyed by their index in the batch.
    var refusals: [Int: ImportRefusal] = [:]
    /// The batch indexes of items that were rejected although the cluster has another version of the same resource.
    /// Resources that refer to these items can still be imported, because their references resolve to that version.
    var kept: Set<Int> = []
    /// The items other than encounters that were rejected because of the archive, by their index in the batch. The
    /// value is true if the item's call is archived and an archived resource has the item's id.
    var archived: [Int: Bool] = [:]
    var warnings: [EncounterWarning] = []
    /// An error that stops the whole import.
    var failure: EncounterError?
  }

  func store(_ batch: Batch) async -> BatchWriteResult {
    var done = BatchWriteResult(batch: batch)
    do throws(EncounterError) {
      try await store(batch.items.indices, of: batch, into: &done)
    } catch {
      done.failure = error
    }
    return done
  }

  /// Stores a range of the batch in one transaction. If that is rejected, bisects the range to isolate the items at
  /// fault.
  private func store(_ range: Range<Int>, of batch: Batch, into done: inout BatchWriteResult)
    async throws(EncounterError)
  {
    do throws(EncounterError) {
      done.warnings += try await perform(range, of: batch)
    } catch {
      if error.isUnanswered { throw error }
      guard range.count > 1 else {
        let item = batch.items[range.lowerBound]
        let isKept = error.code == .duplicate && error.rule == nil
        // The encounter cannot be replaced because it is archived, but a stub of it remains in the cluster. Count it as
        // existing (`kept`), so that resources that refer to it, such as a new allergy, can still be imported.
        if error.code == .archived, item.type == R4.Encounter.type { done.kept.insert(range.lowerBound) }
        if error.code == .archived, ArchivableResources.types.contains(item.type), !error.about.isEmpty {
          done.archived[range.lowerBound] =
            error.about.contains(item.reference) && error.about.contains { $0 != item.reference }
        }
        if item.isConditional, isKept { return }
        if isKept || error.code == .notOwner { done.kept.insert(range.lowerBound) }
        if item.isCreateOnly { done.kept.remove(range.lowerBound) }
        done.refusals[range.lowerBound] = ImportRefusal(
          item.place, item.order, error.code.name, error.message + Self.about(error), path: item.type)
        return
      }
      let middle = range.lowerBound + range.count / 2
      try await store(range.lowerBound..<middle, of: batch, into: &done)
      try await store(middle..<range.upperBound, of: batch, into: &done)
    }
  }

  private static func about(_ error: EncounterError) -> String {
    error.about.isEmpty ? "" : " [\(error.about.joined(separator: ", "))]"
  }

  private func perform(_ range: Range<Int>, of batch: Batch) async throws(EncounterError) -> [EncounterWarning] {
    let items = batch.items[range]
    var operation = StoreResources(
      at: batch.nation, items.compactMap(\.json), replaces: batch.replaces, links: items.compactMap(\.link))
    let additions = items.compactMap(\.addition)
    if !additions.isEmpty { operation.additions = additions }
    operation.senderImport = options.sender.map {
      SenderImport($0, conditionalCreates: items.filter(\.isConditional).map(\.reference))
    }
    var request = Request(requestID(range, of: batch), by: agent, at: clock(), deadline: options.timeout)
    request.isDivisible = true
    return try await options.retryingWhileUnavailable { () async throws(EncounterError) in
      try await encounters.perform(operation, as: request).warnings
    }
  }

  /// Merges two patient records, as a `Patient.link` asks. Returns the warnings for the user, or why the merge was
  /// rejected.
  func merge(_ duplicate: ResourceID, into survivor: ResourceID) async throws(EncounterError) -> [ImportRefusal.Issue] {
    let request = Request(by: agent, at: clock(), deadline: options.timeout)
    do throws(EncounterError) {
      return try await options.retryingWhileUnavailable { () async throws(EncounterError) in
        try await encounters.completeMerge(of: duplicate, into: survivor, as: request)
      }.map { ImportRefusal.Issue(code: $0.code.name, path: R4.Patient.type, reason: "\($0)") }
    } catch {
      if error.isUnanswered { throw error }
      let reason = "the patient records were not merged: \(error.message)\(Self.about(error))"
      return [ImportRefusal.Issue(code: error.code.name, path: R4.Patient.type, reason: reason)]
    }
  }

  /// Marks a prescription item as dispensed. Returns the reason if the cluster rejects that.
  func mark(_ item: ResourceID, dispensedBy dispense: ResourceID) async throws(EncounterError) -> ImportRefusal.Issue? {
    guard let home = item.home else { preconditionFailure("a stored item has no home") }
    var operation = StoreResources(at: home, [])
    operation.dispensed = DispensedItem(item, by: dispense)
    do throws(EncounterError) {
      _ = try await encounters.perform(operation, as: Request(by: agent, at: clock(), deadline: options.timeout))
      return nil
    } catch {
      if error.isUnanswered { throw error }
      return ImportRefusal.Issue(code: error.code.name, path: "", reason: error.message + Self.about(error))
    }
  }

  /// Derives the idempotency key from the items' content and positions, so that a repeated import uses the same key.
  private func requestID(_ range: Range<Int>, of batch: Batch) -> Identifier {
    var hasher = SHA256()
    hasher.update(Array("import \(batch.nation) \(batch.salt) \(batch.replaces)".utf8))
    for item in batch.items[range] {
      hasher.update(UInt64(item.position))
      hasher.update(item.digest)
    }
    let digest = hasher.finish()
    return Identifier(high: digest.word0 | 1, low: digest.word1)
  }
}

extension ImportOptions {
  /// Retries a request with exponential backoff while the cluster is unavailable, for at most ``patience``.
  func retryingWhileUnavailable<Value>(
    _ question: () async throws(EncounterError) -> Value
  ) async throws(EncounterError) -> Value {
    let end = ContinuousClock.now + .milliseconds(patience.milliseconds)
    var attempt = 0
    while true {
      do throws(EncounterError) {
        return try await question()
      } catch {
        guard error.isRetryable, ContinuousClock.now < end else { throw error }
        onRetry(error.message)
        try? await Task.sleep(for: .milliseconds(min(100 << min(attempt, 6), 5_000)))
        attempt += 1
      }
    }
  }
}

extension ImportWriter.Batch {
  /// The prescription number that more than a quarter of a full batch has, if there is one.
  var mainPrescription: String? {
    let numbers = items.compactMap { $0.json?["groupIdentifier"]?["value"]?.string }
    return Dictionary(grouping: numbers, by: \.self).first { $1.count > max(items.count / 4, 4) }?.key
  }
}
