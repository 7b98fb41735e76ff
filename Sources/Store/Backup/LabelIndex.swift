import QuartetBase

/// Copies of the labels of a run of files, so that a reader need not open each of them.
///
/// An index lies beside the last file of its run, as `NAME.index`. Every 20th file gets an index of the last 20, every
/// 400th of the last 400, and every 8,000th of the last 8,000. So nothing is rewritten, and a reader that goes backwards
/// opens fewer than 20 of each kind before it reaches the largest. Indexes only save time: a file that none describes
/// is opened, and only the listing of a folder says which files there are.
///
/// The body is a list, compressed with gzip, of each file's `FOLDER/NAME`, size (4 bytes) and description. The label
/// is the size of that list (4 bytes).
package enum LabelIndex {
  package static let suffix: String = ".index"
  static let featureLevel: UInt16 = 4
  /// The longest first. Each is a multiple of the next.
  private static let runLengths: [Int] = [8_000, 400, 20]
  private static let listBytesMax: Int = 64 << 20

  /// Indexes the files of one series, or one writer's marks, that this process writes.
  package struct Writer {
    /// The entries since the last of the longest runs, and where each begins.
    private var list = ByteWriter()
    private var offsets: [Int] = []

    package init() {}

    /// A failure is not reported, because the file itself is safe.
    package mutating func add(_ written: LabelledFile.Written, in repository: String) {
      offsets.append(list.count)
      list.text(LabelIndex.name(of: written.file))
      list.u32(UInt32(written.summary.fileBytes))
      list.u32(UInt32(written.summary.description.count))
      list.raw(written.summary.description)

      guard let length = runLengths.first(where: offsets.count.isMultiple(of:)) else { return }
      let run = Array(list.bytes[offsets[offsets.count - length]...])
      let index = LabelledFile(written.file.path + suffix, written.file.files)
      _ = try? index.write(Gzip.compress(run), in: repository) { $0.u32(UInt32(run.count)) }
      if length == runLengths[0] { self = Writer() }
    }
  }

  /// Passes each file to `take`, the last first, with its label at hand if an index has it.
  /// - Parameter indexes: the paths of the indexes that lie beside the files.
  /// - Returns: the faults of the indexes that could not be read.
  package static func visit(
    _ files: [LabelledFile], indexes: Set<String>, _ take: (LabelledFile) -> Void
  ) -> [ArchiveError] {
    var faults: [ArchiveError] = []
    var known: [String: LabelledFile.Summary] = [:]

    for var file in files.reversed() {
      let name = name(of: file)
      if known[name] == nil, indexes.contains(file.path + suffix) {
        do throws(ArchiveError) {
          known = try read(LabelledFile(file.path + suffix, file.files))
        } catch {
          faults.append(error)
        }
      }
      file.indexed = known[name]
      take(file)
    }
    return faults
  }

  private static func read(_ index: LabelledFile) throws(ArchiveError) -> [String: LabelledFile.Summary] {
    let (listBytes, body) = try index.labelAndBody { Int(try $0.u32("index's size")) }
    guard listBytes <= listBytesMax, let list = Gzip.expand(body, bytes: listBytes) else { throw index.damaged }

    var reader = ByteReader(list)
    var summaries: [String: LabelledFile.Summary] = [:]
    do throws(DecodeError) {
      while reader.remaining > 0 {
        let name = try reader.text("file's name")
        let fileBytes = Int(try reader.u32("file's size"))
        let description = try reader.raw(Int(try reader.u32("description's size")), "description")
        summaries[name] = LabelledFile.Summary(description: description, fileBytes: fileBytes)
      }
    } catch {
      throw index.damaged
    }
    return summaries
  }

  /// A copy of the repository may lie anywhere, so only the last two parts of the path count.
  private static func name(of file: LabelledFile) -> String {
    let path = file.path.utf8
    var slashes = 0
    let length = path.reversed().prefix { byte in
      if byte == UInt8(ascii: "/") { slashes += 1 }
      return slashes < 2
    }.count
    return String(decoding: path.suffix(length), as: UTF8.self)
  }
}
