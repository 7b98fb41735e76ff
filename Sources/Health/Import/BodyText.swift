/// Decodes an HTTP request body, accepting the same compression as imported files.
package enum BodyText {
  private final class InMemoryInput: ImportInput, ImportStream {
    let name: String = "the body"
    let isOfLines: Bool = false
    private var bytes: [UInt8]?

    init(_ bytes: [UInt8]) { self.bytes = bytes.isEmpty ? nil : bytes }

    func open() -> any ImportStream { self }
    func next() -> [UInt8]? { bytes.take() }
  }

  /// Decompresses gzip and drops a byte order mark.
  ///
  /// - Returns: nil as soon as the text has more than `bytesMax` bytes.
  package static func utf8(_ body: [UInt8], bytesMax: Int) throws(ImportError) -> [UInt8]? {
    let stream = try TextStream(InMemoryInput(body))
    var text: [UInt8] = []
    while let part = try stream.next() {
      text += part
      guard text.count <= bytesMax else { return nil }
    }
    return text
  }
}
