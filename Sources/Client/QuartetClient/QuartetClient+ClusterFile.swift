import QuartetBase
package import QuartetJSON
package import QuartetNetwork

extension QuartetClient {
  /// Connects to the nodes of a `cluster.json`. Its TLS files are used unless `options` has some. The suppliers that it
  /// refuses are added to ``Options/refused``. The file is read only once.
  /// - Throws: `invalidArgument` if the file cannot be used.
  public convenience init(clusterFile path: String, options: Options = Options()) throws(QuartetError) {
    var options = options
    let nodes: [String]
    do {
      let document = try JSONValue(clusterFile: try SmallFileContents(path).bytes)
      nodes = (document["nodes"]?.array ?? []).compactMap { $0["client"]?.string }
      if options.tls == nil { options.tls = try TLSFiles(inClusterFile: document)?.relative(toFile: path) }
      options.refused = options.refused.union(try RefusedSuppliers(inClusterFile: document))
    } catch {
      throw QuartetError(
        code: .invalidArgument, outcome: .notApplied, message: "the cluster file '\(path)' cannot be used: \(error)")
    }
    try self.init(nodes: nodes, options: options)
  }
}

/// A `cluster.json` is malformed.
package struct ClusterFileError: Error, CustomStringConvertible {
  package let description: String
}

extension JSONValue {
  /// Reads a `cluster.json`, which a person may have edited.
  package init(clusterFile bytes: [UInt8]) throws(ClusterFileError) {
    let text: [UInt8]
    do { text = Array(try TypedText.decode(bytes).utf8) } catch { throw ClusterFileError(description: "\(error)") }
    do {
      try self.init(parsing: text)
    } catch {
      let lines = text.split(separator: 0x0A, omittingEmptySubsequences: false)
      let line = String(decoding: lines.dropFirst(error.line - 1).first ?? [], as: UTF8.self)
      let odd = TypedText.oddCharacter(in: line.unicodeScalars).map { "; that line has \($0)" } ?? ""
      throw ClusterFileError(description: "it is not valid JSON: \(error)\(odd)")
    }
  }
}

extension TLSFiles {
  /// Reads the field `tls` of a cluster file. Returns nil if there is none.
  package init?(inClusterFile document: JSONValue) throws(TLSError) {
    guard let member = document["tls"] else { return nil }
    guard let certificate = member["certificate"]?.string else { throw TLSError("\"tls\" has no \"certificate\"") }
    self.init(root: member["root"]?.string, certificate: certificate, key: member["key"]?.string)
    if let notation = [root, certificate, key].compactMap(TypedText.shellNotation).first {
      throw TLSError("a path in \"tls\" has \(notation), which is not expanded here: write the full path")
    }
  }

  package var json: JSONValue { ["root": .string(root), "certificate": .string(certificate), "key": .string(key)] }
}
