import QuartetBackup
import QuartetBase
import QuartetEncounters
import QuartetNetwork

/// One copy of an archive file, at `DIRECTORY/DAY/RANDOM.GENERATION.archive`.
///
/// An archived call's stub refers to the file by its name, `DAY/RANDOM`. An erasure rewrites the file under the same
/// name, with the next generation.
struct ArchiveFile: Hashable, Sendable {
  static let suffix: String = ".archive"

  let directory: String
  let name: String
  let generation: Int

  var path: String { "\(directory)/\(name).\(generation)\(Self.suffix)" }

  /// Returns a new file name. It is random, because a counter would repeat after a restore.
  static func newName(at time: Instant) -> String {
    "\(day(of: "\(time)"))/\(Identifier(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)).hex)"
  }

  /// Returns the date with which a file's name or a timestamp begins.
  static func day(of text: String) -> String { String(text.prefix(10)) }

  /// Extracts `DAY/RANDOM` from what a user has typed, which may be the whole path of a copy.
  static func name(in text: String) throws(EncounterError) -> String {
    let name: String = String(
      text.lowercased().split(separator: "/").suffix(2).joined(separator: "/").prefix { $0 != "." })
    guard isName(name) else {
      throw EncounterError(.invalid, "give the archive file as DAY/NAME, as 'quartet archive run' prints it")
    }
    return name
  }

  /// Returns the file name with which a row's key ends.
  static func name(endOf key: Key) -> String? { try? name(in: String(decoding: key.bytes, as: UTF8.self)) }

  /// Validates a file name, to prevent path traversal. Names come from stubs, into which a service can write any text.
  static func isName(_ text: String) -> Bool {
    let bytes: [UInt8] = Array(text.utf8)
    return bytes.count == 43 && bytes[10] == UInt8(ascii: "/")
      && bytes[..<10].allSatisfy("0123456789-".utf8.contains)
      && bytes[11...].allSatisfy("0123456789abcdef".utf8.contains)
  }
}

extension ArchiveFile {
  /// Parses `entry`, a file name in the folder for `day`. Returns nil if it is not an archive file.
  init?(_ entry: String, of day: String, in directory: String) {
    let parts: [Substring] = entry.split(separator: ".")
    guard parts.count == 3, let generation = UInt32(parts[1]), Self.isName("\(day)/\(parts[0])") else { return nil }
    self.init(directory: directory, name: "\(day)/\(parts[0])", generation: Int(generation))
    guard path.hasSuffix("/\(entry)") else { return nil }
  }
}

/// An archive file's unencrypted metadata, which can be read without the archive key.
struct ArchiveFileMetadata {
  private static let version: UInt16 = 1

  let keyHash: Digest
  let imageBytes: UInt64
  let bodyDigest: Digest
  /// Keyed hashes of ``ArchiveContents/subjects``, so that an erasure need not open every file.
  let subjects: [UInt64]

  static func hash(ofSubject subject: String, _ secrets: IndexKeys) -> UInt64 {
    secrets.digest(of: Array("archived \(subject)".utf8)).word0
  }

  /// A message authentication code over the label and the file's name. Anybody can encrypt to a public key, so without
  /// this the storage's owner could forge or swap files.
  private func authenticator(as file: ArchiveFile, _ secrets: IndexKeys) -> Digest {
    secrets.digest(of: Array("archive file \(file.name).\(file.generation)\n".utf8) + fields)
  }

  private var fields: [UInt8] {
    var writer: ByteWriter = ByteWriter()
    writer.u16(Self.version)
    writer.raw(keyHash.bytes)
    writer.u64(imageBytes)
    writer.raw(bodyDigest.bytes)
    writer.u32(UInt32(subjects.count))
    for subject in subjects { writer.u64(subject) }
    return writer.bytes
  }

  func bytes(as file: ArchiveFile, _ secrets: IndexKeys) -> [UInt8] { fields + authenticator(as: file, secrets).bytes }
}

extension ArchiveFileMetadata {
  init(from reader: inout ByteReader, as file: ArchiveFile, _ secrets: IndexKeys) throws {
    guard try reader.u16("archive's version") == Self.version else {
      throw ArchiveError(.damaged, "'\(file.path)' was written by a newer program: upgrade Quartet to read the file")
    }
    keyHash = try reader.digest("key's hash")
    imageBytes = try reader.u64("database's length")
    bodyDigest = try reader.digest("body's digest")
    var subjects: [UInt64] = []
    for _ in 0..<(try reader.u32("number of subjects")) { subjects.append(try reader.u64("subject")) }
    self.subjects = subjects
    guard try reader.digest("authenticator") == authenticator(as: file, secrets) else {
      throw ArchiveError(.damaged, "'\(file.path)' was renamed, forged, or written with different index keys")
    }
  }
}
