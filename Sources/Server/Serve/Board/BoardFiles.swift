import QuartetHTTP

/// Serves the files under `Page`, which the build embeds in the program.
enum BoardFiles {
  /// With trusted types required, the browser refuses to turn any text into markup.
  private static let policy: String =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    + "frame-ancestors 'none'; require-trusted-types-for 'script'"

  static func response(to path: [String]) -> HTTPResponse? {
    let file: (type: String, bytes: [UInt8])
    switch path {
    case ["board"]: file = ("text/html", PackageResources.board_html)
    case ["board", "board.css"]: file = ("text/css", PackageResources.board_css)
    case ["board", "board.js"]: file = ("text/javascript", PackageResources.board_js)
    default: return nil
    }
    return HTTPResponse(
      .ok, headers: ["content-type": "\(file.type); charset=utf-8", "content-security-policy": policy], body: file.bytes
    )
  }
}
