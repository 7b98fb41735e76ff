import QuartetBase
package import QuartetJSON
package import QuartetNetwork

extension QuartetClient {
  /// Connects to the nodes of a `cluster.json`. Its TLS files are used unless `options` has some.
  /// - Throws: `invalidArgument` if the file cannot be used.
  public convenience init(clusterFile path: String, options: Options = Options()) throws(QuartetError) {
    var options = options
    let nodes: [String]
    do {
      let document = try JSONValue(parsing: try SmallFile(path).bytes)
      nodes = (document["nodes"]?.array ?? []).compactMap { $0["client"]?.string }
      if options.tls == nil { options.tls = try TLSFiles(inClusterFile: document)?.relative(toFile: path) }
    } catch {
      throw QuartetError(
        code: .invalidArgument, outcome: .notApplied, message: "the cluster file '\(path)' cannot be used: \(error)")
    }
    try self.init(nodes: nodes, options: options)
  }
}

extension TLSFiles {
  /// Reads the member `tls`; nil if there is none.
  package init?(inClusterFile document: JSONValue) throws(TLSError) {
    guard let member = document["tls"] else { return nil }
    guard let certificate = member["certificate"]?.string else { throw TLSError("\"tls\" has no \"certificate\"") }
    self.init(root: member["root"]?.string, certificate: certificate, key: member["key"]?.string)
  }

  package var json: JSONValue { ["root": .string(root), "certificate": .string(certificate), "key": .string(key)] }
}
