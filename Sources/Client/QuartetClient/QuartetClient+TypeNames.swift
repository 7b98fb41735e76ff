public import QuartetBase
public import QuartetModel

// At the top level these names would hide Foundation's Operation, Swift's Actor and Swift Crypto's Digest, and so break
// services that use those.
extension QuartetClient {
  /// One step of a transaction.
  public typealias Operation = QuartetModel.Operation
  /// Who a write is made for.
  public typealias Actor = QuartetModel.Actor
  /// The hash of a key or value.
  public typealias Digest = QuartetBase.Digest
}
