import Glibc
import QuartetBase
import QuartetEncounters
import QuartetNetwork
import QuartetSystem

/// A file with the progress of a check that is not at its end.
final class CheckFile {
  private let path: String
  /// From where the check goes on.
  let mark: CheckMark
  /// Nil of a new check.
  let start: String?
  private var lastWrite: Moment?
  /// The latest mark, if it is not in the file.
  private var unwritten: CheckMark?
  private var hasFailed = false

  /// What is done again at most when a check is broken off.
  private static let spacing = Interval.seconds(1)

  init(_ path: String) throws {
    self.path = path
    var bytes: [UInt8] = []
    do { bytes = try LocalFiles.contents(of: path) } catch {
      guard error.isMissing else { throw error }
    }
    do throws(EncounterError) {
      mark = bytes.isEmpty ? CheckMark() : try CheckMark(bytes)
    } catch {
      throw Self.failure(error, path)
    }
    start = bytes.isEmpty ? nil : mark.description
    // That it cannot be written is told before hours of work.
    if bytes.isEmpty { try LocalFiles.replace(path, with: mark.bytes) }
  }

  func keep(_ mark: CheckMark, _ console: Console) {
    unwritten = mark
    if let lastWrite, Clock.now() - lastWrite < Self.spacing { return }
    write(console)
  }

  /// Of a check that has ended before its time.
  func write(_ console: Console) {
    guard let mark = unwritten else { return }
    do {
      try LocalFiles.replace(path, with: mark.bytes)
      (unwritten, hasFailed) = (nil, false)
    } catch {
      if !hasFailed { console.say("the progress of the check is not kept: \(error)") }
      hasFailed = true
    }
    lastWrite = Clock.now()
  }

  func remove() throws(FileProblem) {
    guard unlink(path) == 0 || errno == ENOENT else { throw FileProblem("delete", path) }
  }

  /// A check that cannot go on from here names the file.
  func failure(_ error: EncounterError) -> CommandFailure { Self.failure(error, path) }

  private static func failure(_ error: EncounterError, _ path: String) -> CommandFailure {
    guard error.code == .invalid, error.path == "mark" else { return CommandFailure(error) }
    return .usage("'\(path)': \(error.message). Name another file, or delete this one to begin anew")
  }
}
