import Glibc
import QuartetJSON
import QuartetServe
import QuartetSystem

/// `quartet oidc refresh`
enum KeyRefreshCommand {
  static let spec: CommandSpec = CommandSpec(
    "refresh", "Download the providers' public keys",
    discussion: """
      It fetches each issuer's 'keys-url' with curl, and follows no redirect. A file is replaced only by a download \
      with a usable key. Otherwise the old one stays, and the exit code is 75. Servers reload the files by themselves. \
      The packaged timer quartet-oidc-refresh runs this every five minutes.
      """,
    arguments: [ArgumentSpec("FILE", "The settings file of 'quartet serve --oidc'.")],
    examples: [.init("quartet oidc refresh oidc.conf", "Check the settings, and update every issuer's keys.")],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    var results: [JSONValue] = []
    var lines: [String] = []
    var hasFailed: Bool = false
    for issuer in try OpenIDFiles.settings(in: invocation.required(0)).issuers {
      var result: JSONValue = ["issuer": .string(issuer.url), "file": .string(issuer.keysPath), "refreshed": false]
      defer { results.append(result) }
      guard let url = issuer.keysURL else {
        lines.append("\(issuer.url): skipped, because it has no 'keys-url'")
        continue
      }
      do {
        let bytes: [UInt8] = try download(url)
        let count: Int = try JSONWebKeySet(parsing: bytes, of: issuer.url).count
        try LocalFiles.replace(issuer.keysPath, with: bytes)
        result.setMember("refreshed", to: true)
        lines.append("\(issuer.url): \(count) key\(count == 1 ? "" : "s") in '\(issuer.keysPath)'")
      } catch {
        let cause: String = error is JSONWebKeySet.Unusable ? "\(url) \(error)" : CommandFailure(error).message
        result.setMember("problem", to: .string(cause))
        invocation.console.say("'\(issuer.keysPath)' is not refreshed: \(cause)")
        hasFailed = true
      }
    }
    _ = invocation.report(["issuers": .array(results)], results.isEmpty ? ["The file names no issuer."] : lines)
    return hasFailed ? .partly : .ok
  }

  private static func download(_ url: String) throws -> [UInt8] {
    // `--disable` must come first. It ignores a .curlrc, which could turn certificate checks off.
    let words: [String] = ["--disable", "--globoff", "--fail", "--silent", "--show-error", "--max-time", "20", url]
    let curl = try ChildProcess.spawnWithPipes("curl", words, errors: .descriptor(STDERR_FILENO))
    close(curl.input)
    let body = Result { try LocalFiles.contents(curl.output, named: url, limit: JSONWebKeySet.bytesMax) }
    close(curl.output)
    let end: ChildProcess.End = ChildProcess.wait(curl.pid)
    let bytes: [UInt8] = try body.get()
    guard end == .exited(0) else { throw CommandFailure.badData("cannot download \(url): curl \(end)") }
    return bytes
  }
}
