public import QuartetBase
public import QuartetModel

// At the top level these names would hide Foundation's Operation, Swift's Actor, Swift Crypto's Digest or common names
// in a service's other modules, and so break services that use those.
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
