import QuartetHTTP

/// The value of `If-Match` or `If-None-Match` (RFC 9110 §13.1).
enum EntityTags: Hashable, Sendable {
  case any
  case versions([UInt64])

  /// Returns nil without the header. Some clients leave out the quotes, and Apache appends `-gzip` to a tag.
  init?(_ header: String, of request: HTTPRequest) throws(Problem) {
    let tags = request.headers.tokens(of: header).map { $0.trimmingPrefix("w/").filter { $0 != "\"" } }
    guard !tags.isEmpty else { return nil }
    let versions = tags.compactMap { UInt64($0.replacing("-gzip", with: "")) }.filter { $0 > 0 }
    guard tags == ["*"] || versions.count == tags.count else {
      throw .badRequest("'\(header)' takes versions, as W/\"3\", or *")
    }
    self = versions.isEmpty ? .any : .versions(versions)
  }

  /// The one version that it names, if there is only one.
  var single: UInt64? { if case .versions(let versions) = self, versions.count == 1 { versions[0] } else { nil } }

  func match(_ version: UInt64) -> Bool {
    if case .versions(let versions) = self { versions.contains(version) } else { true }
  }
}

extension Call {
  /// Whether the caller has this answer to a read already. Two versions may be stored in one second, so only a tag tells.
  func isUnmodified(_ response: HTTPResponse) -> Bool {
    guard let known = try? EntityTags("if-none-match", of: request), let tag = response.headers["etag"],
      let version = UInt64(tag.filter(\.isNumber))
    else { return false }
    return known.match(version)
  }
}
