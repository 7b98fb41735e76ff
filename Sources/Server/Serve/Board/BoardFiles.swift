import QuartetHTTP

/// Serves the files under `Page`, which the build embeds in the program.
enum BoardFiles {
  private static let scripts: [String: [UInt8]] = [
    "actions.js": PackageResources.actions_js,
    "alerts.js": PackageResources.alerts_js,
    "board.js": PackageResources.board_js,
    "call.js": PackageResources.call_js,
    "claims.js": PackageResources.claims_js,
    "cluster.js": PackageResources.cluster_js,
    "dialogs.js": PackageResources.dialogs_js,
    "elements.js": PackageResources.elements_js,
    "lists.js": PackageResources.lists_js,
    "paper.js": PackageResources.paper_js,
    "servers.js": PackageResources.servers_js,
    "state.js": PackageResources.state_js,
    "taking.js": PackageResources.taking_js,
  ]

  /// With trusted types required, the browser refuses to turn any text into markup.
  private static func policy(_ servers: [OtherServer]) -> String {
    let sources = (["'self'"] + servers.map(\.origin)).joined(separator: " ")
    return "default-src 'none'; script-src 'self'; style-src 'self'; connect-src \(sources); base-uri 'none'; "
      + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
  }

  static func response(to path: [String], connectingTo servers: [OtherServer]) -> HTTPResponse? {
    let file: (type: String, bytes: [UInt8])
    switch path {
    case ["board"]: file = ("text/html", PackageResources.board_html)
    case ["board", "board.css"]: file = ("text/css", PackageResources.board_css)
    default:
      guard path.count == 2, path[0] == "board", let script = scripts[path[1]] else { return nil }
      file = ("text/javascript", script)
    }
    let headers: HTTPHeaders = [
      "content-type": "\(file.type); charset=utf-8", "content-security-policy": policy(servers),
    ]
    return HTTPResponse(.ok, headers: headers, body: file.bytes)
  }
}
