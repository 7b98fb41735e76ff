import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetOperating

/// The encounter operations that `quartet kv revert --operations` selects for reverting. Others are only listed.
///
/// An operation is named by its request id, or by its revision if it has no request record.
struct OperationsToRevert {
  private static let all = "all"

  private let names: Set<String>
  /// The request ids and revisions from `--operations` that no transaction has matched so far.
  private(set) var unseen: Set<String>

  init(_ invocation: Invocation) throws(CommandFailure) {
    let list = invocation.text("--operations") ?? ""
    let words = list.split(separator: ",").map { String($0).trimmed.lowercased() }
    names = Set(words.map { Identifier($0)?.hex ?? $0 })
    unseen = names.subtracting([Self.all])

    let hasOnlyRequestIDs = unseen.allSatisfy { Identifier($0) != nil }
    guard hasOnlyRequestIDs || invocation.has("--keyspace") else {
      throw .usage("--operations takes request ids, and also revisions if you give --keyspace")
    }
  }

  /// Decides whether a selected transaction is reverted or only listed. Encounter operations and forwarded writes may
  /// be legitimate work, so they are reverted only if `--operations` covers them.
  /// - Parameter isPassedOn: true if the selected writer only forwarded the transaction for another caller.
  mutating func treatment(of rows: [StateRow], isPassedOn: Bool) -> TransactionReverter.TransactionAction {
    let trace = LibraryWriteKind(rows)
    let mayBeRealWork = trace != nil || isPassedOn
    guard mayBeRealWork else { return .plain }

    let name = if case .request(let id)? = trace { id } else { rows[0].revision.description }
    unseen.remove(name)

    // An operation can write auxiliary transactions (`.beside`) as well as its main one, for example to reserve an NHS
    // number. `--operations all` does not revert those: the main transaction might stay in place and still need the
    // reservation, whereas an unused reservation is harmless.
    let isCoveredByAll = names.contains(Self.all) && trace != .beside
    guard names.contains(name) || isCoveredByAll else { return .listed(name) }
    return trace == nil ? .plain : .whole
  }
}
