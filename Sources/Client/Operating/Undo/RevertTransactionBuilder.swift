import QuartetBase
import QuartetModel

/// Packs the steps of a revert into transactions that stay within the store's limits.
enum RevertTransactionBuilder {
  /// One step of a revert plan, together with the earlier values that it will write back.
  struct LoadedStep {
    let step: RevertPlanner.Step
    /// The values to write back, in the order of `step.keys`. Keys that the step deletes have no element.
    let earlierValues: [Value?]
  }

  /// The bytes reserved for encoding one compare or operation, in addition to its key.
  private static let overheadBytes = 128

  /// The bytes left for values in the worst case: a transaction with the maximum number of compares and operations, all
  /// with keys of the maximum length.
  private static let valueBytesMax =
    Limits.transactionBytesMax
    - 2 * Limits.transactionOperationsMax * (Limits.keyBytesMax + overheadBytes)

  /// Groups neighbouring steps as long as their keys fit into one transaction.
  static func batches(of steps: [RevertPlanner.Step]) -> [[RevertPlanner.Step]] {
    var batches: [[RevertPlanner.Step]] = []
    var keyCount = 0
    for step in steps {
      let fits = keyCount + step.keys.count <= Limits.transactionOperationsMax
      if batches.isEmpty || !fits {
        batches.append([])
        keyCount = 0
      }
      batches[batches.count - 1].append(step)
      keyCount += step.keys.count
    }
    return batches
  }

  /// Builds the transactions for a batch. A step is split only if its values are too large for one transaction.
  static func transactions(for batch: [LoadedStep]) throws -> [Transaction] {
    var transactions: [Transaction] = []
    var current = Transaction(success: [])
    var currentBytes = 0

    for loaded in batch {
      let values = try valuesByWrite(of: loaded)
      let stepBytes = values.reduce(0) { $0 + size(of: $1) }

      for (place, write) in loaded.step.keys.enumerated() {
        let value = values[place]
        // At a step's first key, check that the whole step fits, so that it is not split needlessly.
        let neededBytes = place == 0 ? stepBytes : size(of: value)
        let isFull = currentBytes > 0 && currentBytes + neededBytes > valueBytesMax
        if isFull {
          transactions.append(current)
          current = Transaction(success: [])
          currentBytes = 0
        }

        add(write, of: value, to: &current)
        currentBytes += size(of: value)
      }
    }

    if !current.success.isEmpty { transactions.append(current) }
    return transactions
  }

  /// Returns a value for each key of the step. It is nil if the key is to be deleted.
  private static func valuesByWrite(of loaded: LoadedStep) throws -> [Value?] {
    var earlierValues = loaded.earlierValues[...]
    var values: [Value?] = []
    for write in loaded.step.keys {
      guard write.existed else {
        values.append(nil)
        continue
      }

      let value = earlierValues.popFirst() ?? nil
      guard value != nil else {
        throw OperatingError(
          .partly, "valueGone", "cannot read the value that a key had before revision \(loaded.step.revision)")
      }
      values.append(value)
    }
    return values
  }

  private static func add(
    _ write: RevertPlanner.RestoringWrite, of value: Value?, to transaction: inout Transaction
  ) {
    let isUnchanged = Compare(key: write.key, relation: .equal, target: .modRevision(write.expected))
    transaction.compares.append(isUnchanged)
    if let value {
      transaction.success.append(.put(key: write.key, value: value, wantsPrevious: false))
    } else {
      transaction.success.append(.delete(KeyRange(only: write.key), wantsPrevious: false))
    }
  }

  private static func size(of value: Value?) -> Int { value?.bytes.count ?? 0 }
}
