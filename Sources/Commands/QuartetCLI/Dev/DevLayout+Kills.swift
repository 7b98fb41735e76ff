import QuartetSystem

/// Lets `quartet dev` tell the processes that `dev kill` has ended from those that crashed.
extension DevLayout {
  private var killList: String { directory + "/killed" }

  /// A failure is ignored, because it only makes the end look like a crash.
  func noteKilling(_ pids: [Int32]) {
    try? LocalFiles.replace(killList, with: Array(pids.map { "\($0)\n" }.joined().utf8), mode: 0o600)
  }

  func wasKilledOnPurpose(_ pid: Int32) -> Bool {
    (try? LocalFiles.text(of: killList))?.split(separator: "\n").contains("\(pid)") == true
  }
}
