import QuartetSystem

/// The directories of one run.
struct FaultRunDirectories {
  let data: String
  let logs: String

  /// - Parameter logs: nil if the logs are to be removed with the data.
  init(data: String, logs: String?) throws {
    self.data = data
    self.logs = logs ?? data
    try LocalFiles.makeDirectory(data)
    try LocalFiles.makeDirectory(self.logs)
  }

  /// Runs a command to completion, and saves its standard error in the log directory.
  func run(_ words: [String]) throws {
    _ = try Children.all.output(words, log: "\(logs)/commands.log")
  }
}
