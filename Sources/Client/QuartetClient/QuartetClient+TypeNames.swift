public import QuartetBase
public import QuartetModel

// These type aliases are nested in `QuartetClient` to avoid name clashes in services that import this library. At the
// top level they would hide Foundation's `Operation`, Swift's `Actor`, Swift Crypto's `Digest`, or common names in a
// service's other modules.
extension QuartetClient {
  /// One step of a transaction.
  public typealias Operation = QuartetModel.Operation
  /// What one step of a transaction returned.
  public typealias OperationResult = QuartetModel.OperationResult
  /// When and by whom a row was written.
  public typealias Stamp = QuartetModel.Stamp
  /// Who a write is made for.
  public typealias Actor = QuartetModel.Actor
  /// The hash of a key or value.
  public typealias Digest = QuartetBase.Digest
}
