import QuartetBase
import QuartetNetwork
import QuartetTestSupport

extension RawConnection {
  func end() async throws -> Record {
    try await eventually("the connection is closed") { record.isClosed ? record : nil }
  }

  /// One HTTP request: a POST if it has a body.
  static func http(
    _ address: String, _ path: String, body: String = "", header: String = "", host: String = "lab", as files: TLSFiles
  ) async throws -> Record {
    let request =
      "\(body.isEmpty ? "GET" : "POST") \(path) HTTP/1.1\r\nhost: \(host)\r\nconnection: close\r\n"
      + (header.isEmpty ? "" : header + "\r\n") + "content-length: \(body.utf8.count)\r\n\r\n\(body)"
    return try await RawConnection(to: address, as: files, sending: Array(request.utf8)).end()
  }
}
