import QuartetBase
package import QuartetClient
package import QuartetJSON
package import QuartetNetwork
package import QuartetSystem
package import QuartetTopology

/// Where the nodes of a cluster are: what `quartet dev` writes and every other command reads.
package struct ClusterFile: Hashable, Sendable {
  package struct Node: Hashable, Sendable {
    package var name: String
    package var nation: String
    package var supplier: String
    /// 0 when the node does not run, or its process is not known here.
    package var pid: Int32
    /// `host:port` for native clients, other nodes, and HTTP.
    package var client: String
    package var peer: String
    package var http: String
    /// Where `quartet dev` runs a `quartet serve` beside the node.
    package var serve: String?
    /// The process of that server.
    package var servePID: Int32?

    package init(
      name: String, nation: String, supplier: String, pid: Int32, client: String, peer: String, http: String
    ) {
      self.name = name
      self.nation = nation
      self.supplier = supplier
      self.pid = pid
      self.client = client
      self.peer = peer
      self.http = http
    }
  }

  package var nodes: [Node]
  /// What commands show unless they are told otherwise. Relative paths count from the file's directory.
  package var tls: TLSFiles?
  package var refused = QuartetClient.RefusedSuppliers()
  /// Set by `quartet dev --tls` if it was given no key file, so that commands on its cluster need no `--index-keys`.
  package var usesDevelopmentKeys = false

  package static let sizeMax = 4 << 20

  package init(nodes: [Node], tls: TLSFiles? = nil) {
    self.nodes = nodes
    self.tls = tls
  }

  /// Of a topology file: no process is known.
  package init(_ cluster: ClusterDescription) {
    nodes = cluster.nodes.map {
      Node(
        name: $0.id.name, nation: $0.nation.description, supplier: $0.supplier.name, pid: 0, client: $0.clientAddress,
        peer: $0.peerAddress, http: $0.httpAddress)
    }
  }

  /// Reads what ``bytes`` writes, or a topology file.
  package init(parsing bytes: [UInt8]) throws(OperatingError) {
    let text: String
    do { text = try TypedText.decode(bytes) } catch { throw .badData("\(error)") }
    guard text.unicodeScalars.first(where: { !TypedText.isBlank($0) }) == "{" else {
      guard !SettingsDocument(parsing: bytes).isOfNode else {
        throw .badData("it has the settings of one node. Give a cluster.json, a topology file, or the node's client address as HOST:PORT")
      }
      do {
        self.init(try TopologyFile(parsing: bytes).cluster)
        return
      } catch {
        throw .badData("it is neither a cluster.json nor a topology file:\n\(error)")
      }
    }
    let value: JSONValue
    do {
      value = try JSONValue(clusterFile: bytes)
    } catch {
      throw .badData("\(error)")
    }
    guard let list = value["nodes"]?.array, !list.isEmpty else { throw .badData("it has no \"nodes\"") }
    var nodes: [Node] = []
    for (position, node) in list.enumerated() {
      func text(_ member: String) throws(OperatingError) -> String {
        guard let text = node[member]?.string, !text.isEmpty else {
          throw .badData("node \(position) has no \"\(member)\"")
        }
        return text
      }
      func address(_ member: String) throws(OperatingError) -> String {
        let text = try text(member)
        guard HostAndPort(text) == nil else { return text }
        throw .badData("\"\(member)\" of node \(position): \(NetworkError.invalidAddress(text))")
      }
      if let odd = TypedText.oddCharacter(in: try text("name").unicodeScalars) {
        throw .badData("the name of node \(position) has \(odd)")
      }
      nodes.append(
        Node(
          name: try text("name"), nation: try text("nation"), supplier: try text("supplier"),
          pid: node["pid"]?.int64.flatMap { Int32(exactly: $0) } ?? 0, client: try address("client"),
          peer: try text("peer"), http: try text("http")))
      nodes[position].serve = node["serve"]?.string
      nodes[position].servePID = node["serve_pid"]?.int64.flatMap { Int32(exactly: $0) }
    }
    self.init(nodes: nodes)
    usesDevelopmentKeys = value["development_keys"] == true
    do {
      tls = try TLSFiles(inClusterFile: value)
      refused = try QuartetClient.RefusedSuppliers(inClusterFile: value)
    } catch {
      throw .badData("\(error)")
    }
  }

  package var json: JSONValue {
    var document: JSONValue = [
      "nodes": .array(
        nodes.map {
          .object(present: [
            "name": .string($0.name), "nation": .string($0.nation), "supplier": .string($0.supplier),
            "pid": .integer($0.pid), "client": .string($0.client), "peer": .string($0.peer), "http": .string($0.http),
            "serve": $0.serve.map { .string($0) }, "serve_pid": $0.servePID.map { .integer($0) },
          ])
        })
    ]
    if let tls { document.setMember("tls", to: tls.json) }
    if !refused.isEmpty { document.setMember("refused", to: refused.json) }
    if usesDevelopmentKeys { document.setMember("development_keys", to: true) }
    return document
  }

  /// The file's content.
  package var bytes: [UInt8] { json.serialized(.pretty) + [0x0A] }

  package func node(_ name: String) -> Node? { nodes.first { $0.name == name } }

  /// Writes the file in one step. Suppliers that an earlier file at `path` refuses stay refused.
  /// - Returns: all that the file now refuses.
  @discardableResult
  package func write(to path: String) throws(FileProblem) -> QuartetClient.RefusedSuppliers {
    var file = self
    if let earlier = try? ClusterFile(parsing: try LocalFiles.contents(of: path, limit: Self.sizeMax)) {
      file.refused = refused.union(earlier.refused)
    }
    try LocalFiles.replace(path, with: file.bytes)
    return file.refused
  }
}

extension ClusterFile.Node {
  package var mapNode: ClusterMap.Node {
    ClusterMap.Node(name: name, nation: nation, supplier: supplier, client: client, peer: peer, http: http)
  }
}
