import Glibc
import QuartetBase
import QuartetEncounters
import QuartetNetwork
import QuartetSystem

/// The progress file of `quartet encounters check --record`, from which an interrupted check resumes.
final class CheckProgressFile {
  private let path: String
  /// The position at which the check resumes.
  let mark: CheckMark
  /// A description of `mark` for the progress line, or nil if the check starts from the beginning.
  let start: String?
  private var lastWrite: Moment?
  /// The latest position, if it has not been saved to the file yet.
  private var unwritten: CheckMark?
  private var hasFailed = false

  /// The minimum time between saves. A killed check repeats about this much work.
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
    // Create the file at once, so that an unwritable path fails before hours of work.
    if bytes.isEmpty { try LocalFiles.replace(path, with: mark.bytes) }
  }

  func keep(_ mark: CheckMark, _ console: Console) {
    unwritten = mark
    if let lastWrite, Clock.now() - lastWrite < Self.spacing { return }
    write(console)
  }

  /// Saves the latest position immediately, for example when the check fails. A write error is only a warning.
  func write(_ console: Console) {
    guard let mark = unwritten else { return }
    do {
      try LocalFiles.replace(path, with: mark.bytes)
      (unwritten, hasFailed) = (nil, false)
    } catch {
      if !hasFailed { console.say("the check's progress could not be saved: \(error)") }
      hasFailed = true
    }
    lastWrite = Clock.now()
  }

  func remove() throws(FileProblem) {
    guard unlink(path) == 0 || errno == ENOENT else { throw FileProblem("delete", path) }
  }

  /// Converts a check's error to a command failure. If the saved position is invalid, the message names this file.
  func failure(_ error: EncounterError) -> CommandFailure { Self.failure(error, path) }

  private static func failure(_ error: EncounterError, _ path: String) -> CommandFailure {
    guard error.code == .invalid, error.path == "mark" else { return CommandFailure(error) }
    return .usage("'\(path)': \(error.message). Name another file, or delete this one to start again")
  }
}
