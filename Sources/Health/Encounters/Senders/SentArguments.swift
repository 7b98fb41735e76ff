import QuartetBase

/// The digests by which a retry of an operation is recognised.
///
/// A server computes them before it resolves the caller's own ids. A retry may resolve an id differently, and a server
/// of release 0.5.0 resolves none, but both must count as the same request.
package struct SentArguments: Hashable, Sendable {
  let operation: String
  let digest: Digest
  /// The start of the digest with sorted fields, if the request ignores their order.
  let sorted: String?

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
