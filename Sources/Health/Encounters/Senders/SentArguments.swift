import QuartetBase
package import QuartetJSON

/// The digests by which a retry of an operation is recognised.
///
/// A server computes them before it resolves the caller's own ids. A retry may resolve an id differently, and a server
/// of release 0.5.0 resolves none, but both must count as the same request.
package struct SentArguments: Hashable, Sendable {
  let operation: String
  let digest: Digest
  /// The start of the digest with sorted fields, if the request ignores their order.
  let sorted: String?

  /// For an operation that cannot be built without a lookup, because a parameter names a resource by its identifier.
  package init(_ operation: String, parameters: JSONValue, secrets: IndexKeys) {
    self.operation = operation
    digest = secrets.digest(of: parameters.withSortedMembers.serialized())
    sorted = nil
  }

  package init<Work: EncounterOperation>(_ work: Work, as request: Request) {
    if let sent = request.sentArguments, sent.operation == Work.name {
      digest = sent.digest
      sorted = sent.sorted
    } else {
      digest = ArgumentDigest.of(work)
      sorted = request.ignoresMemberOrder ? String("\(ArgumentDigest.of(work, sorting: true))".prefix(16)) : nil
    }
    operation = Work.name
  }
}
