import QuartetHTTP

/// The value of `If-Match` or `If-None-Match` (RFC 9110 §13.1).
enum EntityTags: Hashable, Sendable {
  case any
  case versions([UInt64])

  /// Returns a header's tags without `W/`, quotes or `-gzip`. Some clients omit the quotes, and Apache appends `-gzip`.
  fileprivate static func bare(_ header: String, in headers: HTTPHeaders) -> [String] {
    headers.tokens(of: header).map { token in
      let tag = String(
        decoding: token.utf8.dropFirst(token.hasPrefix("w/") ? 2 : 0).filter { $0 != UInt8(ascii: "\"") }, as: UTF8.self
      )
      return tag.hasSuffix("-gzip") ? String(tag.dropLast(5)) : tag
    }
  }

  /// Parses the header. Returns nil if it is missing or empty.
  init?(_ header: String, of request: HTTPRequest) throws(Problem) {
    let tags = Self.bare(header, in: request.headers)
    guard !tags.isEmpty else { return nil }
    let versions = tags.compactMap { UInt64($0) }.filter { $0 > 0 }
    guard tags == ["*"] || versions.count == tags.count else {
      throw .badRequest("'\(header)' must be * or a list of versions, such as W/\"3\"")
    }
    self = versions.isEmpty ? .any : .versions(versions)
  }

  /// The version in the header, if it names exactly one.
  var single: UInt64? { if case .versions(let versions) = self, versions.count == 1 { versions[0] } else { nil } }

  func match(_ version: UInt64) -> Bool {
    if case .versions(let versions) = self { versions.contains(version) } else { true }
  }
}

extension HTTPRequest {
  private static let conditionHeaders: [String] = ["If-Match", "If-None-Match", "If-None-Exist", "If-Unmodified-Since"]

  /// Refuses a write that has a condition besides those that its route evaluates. Ignoring one could overwrite or
  /// duplicate what the caller meant to protect.
  func requireNoConditions(besides supported: [String] = []) throws(Problem) {
    for header in Self.conditionHeaders
    where !supported.contains(header) && headers[header.lowercased()]?.isEmpty == false {
      // RFC 9110 §13.1.4 lets the exact condition take the place of the date.
      if header == "If-Unmodified-Since", headers["if-match"]?.isEmpty == false { continue }
      let others: String = supported.isEmpty ? "" : ", or use " + supported.map { "'\($0)'" }.joined(separator: " or ")
      throw .badRequest("'\(header)' is not supported for this request: leave it out\(others)")
    }
  }
}

extension HTTPResponse {
  /// Marks an answer that differs from the stored version, such as a stale read, an order with a warning or a stub.
  ///
  /// The version in the ETag gets a leading zero. It still works in `If-Match`, but `If-None-Match` compares text, so the
  /// answer is never taken for the version itself.
  mutating func markAsVariant() {
    guard let version = EntityTags.bare("etag", in: headers).first else { return }
    headers.set("etag", "W/\"0\(version)\"")
  }
}

extension RequestContext {
  /// Returns 304 if `If-None-Match` matches the response's ETag, and otherwise the response. `If-Modified-Since` is
  /// ignored, because two versions may be stored within one second.
  func applyingIfNoneMatch(_ response: HTTPResponse) -> HTTPResponse {
    let known = EntityTags.bare("if-none-match", in: request.headers)
    guard !known.isEmpty, let tag = EntityTags.bare("etag", in: response.headers).first,
      known == ["*"] || known.contains(tag)
    else { return response }
    return HTTPResponse(.notModified, headers: response.headers)
  }
}
