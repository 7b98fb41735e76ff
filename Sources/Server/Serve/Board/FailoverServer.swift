import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

/// Another `quartet serve` of the same cluster, to which the board can fail over, or a sign-in proxy in front of one.
package struct FailoverServer: Sendable {
  /// The server's scheme, host and port, in the form that browsers use in the `Origin` header.
  let origin: String
  /// The label of the supplier that runs it, if the administrator has named one.
  package let supplier: String?
  package let isLoopback: Bool
  package let isEncrypted: Bool

  /// Reads `URL` or `SUPPLIER=URL`.
  package init?(_ text: String) {
    let form = /(?:([a-z0-9._-]{1,64})=)?(https?):\/\/((?:[a-z0-9-]{1,63}\.){0,20}[a-z0-9-]{1,63})(?::([0-9]{1,5}))?\/?/
    guard let (_, supplier, scheme, host, digits) = text.lowercased().wholeMatch(of: form)?.output else { return nil }
    // Accept a host that ends in a number only if it is a canonical IPv4 address. Browsers parse such hosts as
    // addresses, and reject or rewrite other forms.
    let labels = host.split(separator: ".")
    let isAddress = labels.count == 4 && labels.allSatisfy { UInt8($0)?.description == String($0) }
    guard isAddress || labels.last?.first?.isNumber == false else { return nil }
    isEncrypted = scheme == "https"
    let usualPort: UInt16 = isEncrypted ? 443 : 80
    guard let port = digits.map({ UInt16($0) }) ?? usualPort, port > 0 else { return nil }
    origin = "\(scheme)://\(host)" + (port == usualPort ? "" : ":\(port)")
    self.supplier = supplier.map { Principal.label(ofSupplier: String($0)) }
    isLoopback = host == "localhost" || isAddress && labels[0] == "127"
  }
}

/// The CORS rules that let the other servers' pages call this server. Browsers send no client certificate with these
/// cross-origin requests.
extension [FailoverServer] {
  /// True if the origin is one of these servers. `localhost` also matches a server that is listed as 127.0.0.1.
  func trusts(_ origin: String) -> Bool {
    let spellings = [origin.lowercased(), origin.lowercased().replacing("//localhost:", with: "//127.0.0.1:")]
    return contains { spellings.contains($0.origin) }
  }

  /// Answers a CORS preflight request from a trusted origin. Returns nil for any other request.
  func preflight(_ request: HTTPRequest) -> HTTPResponse? {
    guard request.method == .options, let origin = request.headers["origin"], trusts(origin) else { return nil }
    return HTTPResponse(
      .noContent,
      headers: [
        "access-control-allow-methods": "GET, POST", "access-control-max-age": "600",
        "access-control-allow-headers": "authorization, content-type, x-request-id, x-break-glass",
      ])
  }

  func share(_ response: inout HTTPResponse, withPageOf request: HTTPRequest) {
    guard let origin = request.headers["origin"], trusts(origin) else { return }
    response.headers.set("access-control-allow-origin", origin)
    response.headers.set("access-control-expose-headers", "x-caller, x-repeat")
  }

  var json: JSONValue {
    .array(map { .object(present: ["origin": .string($0.origin), "supplier": .text($0.supplier)]) })
  }
}
