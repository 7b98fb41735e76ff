import QuartetBase
import Testing

@testable import QuartetServerSupport

extension LabCluster {
  /// Runs a command that must succeed, and returns what it printed.
  @discardableResult
  func does(_ words: String...) async throws -> String {
    let result = try await quartet(words: words)
    guard result.code == 0 else {
      throw LabFailure("\(words) ended with \(result.code): \(result.text)\(result.errors)")
    }
    return result.text
  }

  func refuses(_ words: String..., saying reason: String, at place: SourceLocation = #_sourceLocation) async throws {
    let result = try await quartet(words: words)
    #expect(result.code == 2 && result.errors.contains(reason), "\(result.text)\(result.errors)", sourceLocation: place)
  }

  /// Gives the administrator role to the operator, and to these names or prefixes.
  func grantEverything(to others: String...) async throws {
    let pairs = (["health/person/operator"] + others).flatMap { [$0, "administrator"] }
    let result = try await quartet(words: ["grant"] + pairs)
    guard result.code == 0 else { throw LabFailure(result.errors) }
  }

  /// Waits until status says that every keyspace takes writes.
  func untilWriting() async throws {
    _ = try await eventually("all keyspaces take writes", every: .milliseconds(200)) {
      try await self.quartet("cluster", "status").code == 0 ? true : nil
    }
  }
}

/// Formats a node for settings and topology files.
extension LabCluster.Node {
  var identityLines: String { "name = \"\(name)\"\nnation = \"\(nation)\"\nsupplier = \"\(supplier)\"\n" }
  var addressLines: String { "client = \"\(client)\"\npeer = \"\(peer)\"\nhttp = \"\(http)\"\n" }
  var table: String { "[[node]]\n" + identityLines + addressLines }
}

extension Lab {
  /// The lines of a block under a heading of the manual.
  static func commands(under heading: String, of page: String, block number: Int = 0) throws -> [String] {
    let text = LabFiles.text(of: Lab.package + "/cluster/\(page).md")
    let sections = text.replacing("\n### ", with: "\n## ").split(separator: "\n## ")
    let parts = sections.first { $0.hasPrefix(heading + "\n") }?.split(separator: "```")
    guard let block = parts?.dropFirst(2 * number + 1).first else {
      throw LabFailure("the manual has no commands under '\(heading)'")
    }
    return block.split(separator: "\n").dropFirst().map(String.init)
  }
}
