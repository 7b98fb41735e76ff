package import QuartetBase
package import QuartetModel

extension TransactionReverter {
  /// How a revert handles one selected transaction.
  package enum TransactionAction {
    /// Revert the transaction. It is split into parts that are reverted independently if it is too large for one
    /// transaction, or if ``Selection/isKeyByKey`` is set.
    case plain
    /// Revert the transaction as a single unit.
    case whole
    /// Do not revert the transaction, but report it under this operation name.
    case listed(String)
  }

  /// Selects the transactions to revert. A transaction must meet all conditions.
  package struct Selection {
    package var after: Revision?
    package var through: Revision?
    package var stamps: AuditSearch?
    /// At least one of the transaction's keys must be in this range.
    package var range = KeyRange.all
    /// If true, each key is reverted separately, even if other keys of its transaction have changed since.
    package var isKeyByKey = false
    /// Chooses how to handle the rows of one revision. `isPassedOn` is true if the selected writer only forwarded the
    /// write for another principal.
    package var treatment: ([StateRow], _ isPassedOn: Bool) -> TransactionAction = { _, _ in .plain }

    package init() {}
  }
}
