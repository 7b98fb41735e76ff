/// An input to an import, such as a file or a request body. The caller of ``Importer`` implements the I/O.
public protocol ImportInput {
  /// The input's name, as shown in reports.
  var name: String { get }
  /// True if the file name marks the input as NDJSON. Otherwise the format is detected from the content.
  var isOfLines: Bool { get }
  /// Opens a stream at the start of the input. An import calls this several times, and needs the same bytes each time.
  func open() throws(ImportError) -> any ImportStream
}

/// The bytes of an input.
public protocol ImportStream: AnyObject {
  /// Returns the next chunk, or nil at the end.
  func next() throws(ImportError) -> [UInt8]?
}

/// Limits of inputs.
public enum ImportLimits {
  /// The largest line, entry or single resource. Stored resources are limited to far less.
  public static let textBytesMax = 16 << 20
  /// Beyond ``textBytesMax``, a gzip file may unpack to this many times its size. Real data reaches a tenth of that.
  public static let unpackingFactorMax = 200
  /// The import stops reading an input once its rejected or duplicate lines and entries exceed both this number and
  /// ``uselessPerUsable`` times the number of usable resources so far.
  public static let uselessMax = 5_000
  public static let uselessPerUsable = 10
}
