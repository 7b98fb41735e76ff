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

/// Limits that protect the importer from oversized or mostly invalid inputs.
public enum ImportLimits {
  /// The maximum size in bytes of one line, bundle entry or single-resource file. The limit for a stored resource is
  /// far lower.
  public static let textBytesMax = 16 << 20
  /// The maximum compression ratio of a gzip file, enforced once its output exceeds ``textBytesMax``. Real data reaches
  /// a tenth of this ratio.
  public static let unpackingFactorMax = 200
  /// The import stops reading an input once its rejected or duplicate lines and entries exceed both this number and
  /// ``uselessPerUsable`` times the number of usable resources so far.
  public static let uselessMax = 5_000
  public static let uselessPerUsable = 10
}
