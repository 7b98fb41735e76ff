import Glibc
import QuartetBase
import QuartetClient
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

/// A process of `quartet serve`.
struct LabServer {
  let process: LabProcess
  let address: String
  let log: String

  init(_ lab: LabCluster, _ words: [String] = []) async throws {
    let log = "\(lab.directory)/serve-\(Identifier.random()).log"
    self.log = log
    let own = ["serve", "--listen", "127.0.0.1:0", "--cluster", lab.clusterFile, "--with-parent", "\(getpid())"]
    process = try LabProcess([try #require(Lab.binary)] + own + words, output: log, errors: log)
    address = try await eventually("the server listens") {
      LabFiles.text(of: log).firstMatch(of: /(127\.0\.0\.1:\d+)\/board/).map { String($0.1) }
    }
  }
}
