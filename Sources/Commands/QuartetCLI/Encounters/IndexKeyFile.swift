import QuartetBase
import QuartetEncounters
import Glibc
import QuartetImport
import QuartetSystem

/// The secret keys of indexes, out of a file that whoever runs the services keeps; see 'quartet help index-keys'.
struct IndexKeyFile: Sendable {
  let keys: IndexKeys
  /// Nil: the keys are those for development.
  let path: String?

  static let option = OptionSpec(
    "--index-keys", "FILE",
    "The file of index and data keys. Default: $QUARTET_INDEX_KEYS, or the development keys; see 'quartet help "
      + "index-keys'.")

  /// Said where the rows of a whole store are judged or made, so that nobody takes development's keys for secret ones.
  static let notice =
    "the public development index keys are in use: see 'quartet help index-keys' before storing real patients"

  static func path(in invocation: Invocation) -> String? {
    let variable = getenv("QUARTET_INDEX_KEYS").map { String(cString: $0) } ?? ""
    return invocation.text("--index-keys") ?? (variable.isEmpty ? nil : variable)
  }

  init(_ invocation: Invocation) throws(CommandFailure) {
    let path = Self.path(in: invocation)
    self.path = path
    guard let path else {
      keys = .development
      return
    }
    // The keys can never be changed, so no limit that somebody forgot to set may let them into a dump.
    CoreDumps.forbid()
    let bytes: [UInt8]
    do {
      bytes = try LocalFiles.contents(of: path)
    } catch {
      throw CommandFailure(error)
    }
    keys = try Self.read(bytes, path)
  }

  /// Nothing of the file is repeated in an error.
  static func read(_ bytes: [UInt8], _ path: String) throws(CommandFailure) -> IndexKeys {
    do throws(KeyFileError) {
      return try IndexKeys(file: (try? BodyText.utf8(bytes, bytesMax: 1 << 20)) ?? bytes)
    } catch {
      throw .badData("\(path): \(error)")
    }
  }
}
