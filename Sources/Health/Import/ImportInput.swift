/// Something to import, such as a file or the body of a request. The caller of ``Importer`` reads its bytes.
public protocol ImportInput {
  /// The name in reports.
  var name: String { get }
  /// Whether the name says that there is one JSON text a line. Otherwise the beginning of the text decides.
  var isOfLines: Bool { get }
  /// Opens it at its beginning. An import does so several times and needs the same bytes each time.
  func open() throws(ImportError) -> any ImportStream
}

/// The bytes of an input.
public protocol ImportStream: AnyObject {
  /// Nil at the end.
  func next() throws(ImportError) -> [UInt8]?
}

/// Limits of inputs.
public enum ImportLimits {
  /// The largest line, entry or single resource. Stored resources are limited to far less.
  public static let textBytesMax = 16 << 20
  /// Beyond ``textBytesMax``, a gzip file may unpack to this many times its size. Real data reaches a tenth of that.
  public static let unpackingFactorMax = 200
  /// An input is read no further when more of its lines and entries than this were of no use, unless the import has found
  /// one usable resource for every ``uselessPerUsable`` of them. Refused and repeated ones are of no use.
  public static let uselessMax = 5_000
  public static let uselessPerUsable = 10
}
