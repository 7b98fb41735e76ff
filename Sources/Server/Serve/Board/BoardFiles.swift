import CQuartetBoard
import QuartetHTTP

/// Serves the files under `Page`, which CQuartetBoard embeds in the program.
enum BoardFiles {
  /// Returns the Content-Security-Policy. It requires Trusted Types, so the browser refuses to turn any text into
  /// markup.
  private static func policy(_ servers: [FailoverServer]) -> String {
    let sources = (["'self'"] + servers.map(\.origin)).joined(separator: " ")
    return "default-src 'none'; script-src 'self'; style-src 'self'; connect-src \(sources); base-uri 'none'; "
      + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
  }

  static func response(to path: [String], connectingTo servers: [FailoverServer]) -> HTTPResponse? {
    let file: (type: String, name: String)
    switch path {
    case ["board"]: file = ("text/html", "board.html")
    case ["board", "signed-in"]: file = ("text/html", "signed-in.html")
    case ["cluster"]: file = ("text/html", "cluster.html")
    case ["board", "board.css"], ["board", "cluster.css"]: file = ("text/css", path[1])
    default:
      guard path.count == 2, path[0] == "board", path[1].hasSuffix(".js"), !path[1].utf8.contains(0) else { return nil }
      file = ("text/javascript", path[1])
    }
    guard let text = quartet_board_file(file.name) else { return nil }
    let headers: HTTPHeaders = [
      "content-type": "\(file.type); charset=utf-8", "content-security-policy": policy(servers),
    ]
    return HTTPResponse(.ok, headers: headers, body: Array(String(cString: text).utf8))
  }
}
