package import QuartetBase
import QuartetJSON

/// What stands beside a resource's body: small, so that many can be read.
package struct ResourceHead: Hashable, Sendable {
  /// 1, 2, 3…
  package var version: UInt64
  /// SHA-256 over the chain digest of the version before (zero before the first), the version, and the body's digest: so
  /// that no version can be changed or left out without its successors showing it.
  package var chain: Digest
  /// Whether the resource is marked deleted or entered in error.
  package var isHidden: Bool
  /// Whether it came by import, where references may point outside the store and a status need not have a past.
  package var isImported: Bool
  /// The request that wrote this version.
  package var request: Identifier
  /// When that happened, as its caller told.
  package var at: Instant
  /// When it was stored, if ``at`` is the time on a paper form.
  package var storedAt: Instant?

  /// Keys give a version ten digits. A row with another number is damaged, so sums of versions cannot overflow.
  static let versions: ClosedRange<UInt64> = 1...9_999_999_999

  package static func chain(after previous: Digest, version: UInt64, body: [UInt8]) -> Digest {
    chain(after: previous, version: version, digest: Digest(of: body))
  }

  static func chain(after previous: Digest, version: UInt64, digest: Digest) -> Digest {
    var hasher = SHA256()
    hasher.update(previous)
    hasher.update(version)
    hasher.update(digest)
    return hasher.finish()
  }

  /// Returns the head of a version that changes only the resource's labels or tags.
  package func next(body: [UInt8], by request: RequestRecord) -> ResourceHead {
    ResourceHead(
      version: version + 1, chain: Self.chain(after: chain, version: version + 1, body: body), isHidden: isHidden,
      isImported: isImported, request: request.request, at: max(at, request.at))
  }

  /// As it is stored.
  package var bytes: [UInt8] {
    JSONValue.object(present: [
      "version": .integer(version), "chain": .string(chain.description), "hidden": isHidden ? true : nil,
      "imported": isImported ? true : nil, "request": .string(request.hex), "at": .integer(at.milliseconds),
      "stored": storedAt.map { .integer($0.milliseconds) },
    ]).serialized()
  }

  package init(
    version: UInt64, chain: Digest, isHidden: Bool, isImported: Bool, request: Identifier, at: Instant
  ) {
    self.version = version
    self.chain = chain
    self.isHidden = isHidden
    self.isImported = isImported
    self.request = request
    self.at = at
  }

  /// Nil when the bytes are no head.
  package init?(_ bytes: [UInt8]) {
    guard let json = try? JSONValue(parsing: bytes), let version = json["version"]?.version,
      let chain = json["chain"]?.string.flatMap({ Digest(hex: $0) }),
      let request = json["request"]?.string.flatMap({ Identifier($0) }),
      let at = json["at"]?.int64.flatMap({ Instant(milliseconds: $0) })
    else { return nil }
    self.init(
      version: version, chain: chain, isHidden: json["hidden"]?.bool ?? false,
      isImported: json["imported"]?.bool ?? false, request: request, at: at)
    storedAt = json["stored"]?.int64.flatMap { Instant(milliseconds: $0) }
  }
}

extension JSONValue {
  /// Nil unless it is a number that a version of a resource can have.
  var version: UInt64? { uint64.flatMap { ResourceHead.versions.contains($0) ? $0 : nil } }
}

extension Digest {
  /// Reads the 64 digits that ``description`` writes.
  package init?(hex: String) {
    let digits = hex.utf8
    guard digits.count == 64, let first = Identifier(String(hex.prefix(32))), let last = Identifier(String(hex.suffix(32)))
    else { return nil }
    self.init(first.high, first.low, last.high, last.low)
  }
}
