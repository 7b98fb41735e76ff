import QuartetBase
public import QuartetJSON

/// Gives the resources of a bundle their ids.
///
/// A resource keeps the id that it has. One without gets an id that follows from the bundle alone, so that the same bundle
/// always gives the same ids. It comes from the condition of a conditional create, because the same condition means the
/// same resource; else from the `fullUrl`; else from the content.
public enum BundleLinks {
  /// The id that a resource has or gets.
  public static func id(of resource: JSONValue, type: String, fullURL: String? = nil, condition: String? = nil) -> String {
    if let id = resource["id"]?.string { return id }
    if let condition { return derived(from: "\(type)?\(condition)") }
    if let fullURL, fullURL.hasPrefix("urn:uuid:"), Primitive.uuid.fault(of: .string(fullURL)) == nil {
      return fullURL.dropFirst(9).lowercased()
    }
    if let last = fullURL?.split(separator: "/").last.map(String.init), fullURL?.hasPrefix("http") ?? false,
      Primitive.id.fault(of: .string(last)) == nil
    {
      return last
    }
    return derived(from: "\(type)\n\(fullURL ?? "")\n" + resource.text())
  }

  /// A UUID of version 8 (RFC 9562 §5.8) out of a digest.
  private static func derived(from text: String) -> String {
    let digest = Digest(of: Array(text.utf8))
    let high = digest.word0 & ~0xF000 | 0x8000
    return Identifier(high: high, low: digest.word1 & ~(0b11 << 62) | 0b10 << 62).description
  }
}
