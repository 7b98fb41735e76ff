import QuartetBase
import QuartetOperating
import QuartetSystem

/// Finds the cluster file that a command means.
struct ClusterDiscovery {
  /// The value of `--cluster`.
  var option: String?
  /// The value of `$QUARTET_CLUSTER`.
  var variable: String?
  /// Where the search for `.quartet/cluster.json` begins.
  var workingDirectory: String

  struct Found: Hashable, Sendable {
    var path: String
    var cluster: ClusterFile
    /// Addresses that were given in place of a file. They may differ from the nodes' own, as with a tunnel.
    var seeds: [String] = []

    var addresses: [String] { seeds + cluster.nodes.map(\.client).filter { !seeds.contains($0) } }
  }

  /// The comma-separated HOST:PORT addresses that the option or the variable holds. Nil if it names a file.
  var seeds: [String]? {
    guard let text = option ?? variable, !LocalFiles.exists(text) else { return nil }
    let addresses = text.split(separator: ",").map { String($0).trimmed }
    return !addresses.isEmpty && addresses.allSatisfy { HostAndPort($0) != nil } ? addresses : nil
  }

  /// `--cluster`, else `$QUARTET_CLUSTER`, else `.quartet/cluster.json` here or in the nearest directory above that has
  /// one. What is named must be there; nothing is tried in its place.
  func find() throws(CommandFailure) -> Found {
    guard seeds == nil else { throw .usage("this command needs a cluster.json or topology file as --cluster, not an address") }
    if let option { return try read(option, "--cluster") }
    if let variable, !variable.isEmpty { return try read(variable, "$QUARTET_CLUSTER") }
    var tried: [String] = []
    var directory = workingDirectory
    while true {
      let path = (directory == "/" ? "" : directory) + "/.quartet/cluster.json"
      if LocalFiles.exists(path) { return try read(path, "a search of this directory and its parents") }
      tried.append(path)
      let above = LocalFiles.directory(of: directory)
      if above == directory || above == "." { break }
      directory = above
    }
    throw CommandFailure(
      .unreachable, "noCluster",
      "no cluster was found. Start one with 'quartet dev', or name its file with --cluster FILE or $QUARTET_CLUSTER. "
        + "Tried: --cluster (not given), $QUARTET_CLUSTER (not set), " + tried.joined(separator: ", "))
  }

  private func read(_ path: String, _ source: String) throws(CommandFailure) -> Found {
    let bytes: [UInt8]
    do {
      bytes = try LocalFiles.contents(of: path, limit: ClusterFile.sizeMax)
    } catch {
      if path.contains("://") {
        throw CommandFailure(.unreachable, "noCluster", "\(source) takes no URL: give a node's client address, such as 127.0.0.1:7400, or a file")
      }
      let hint = error.isMissing ? ". Start a cluster with 'quartet dev', or give another file, or a node's HOST:PORT" : ""
      throw CommandFailure(.unreachable, "noCluster", "\(error) (from \(source))\(hint)")
    }
    do {
      return Found(path: path, cluster: try ClusterFile(parsing: bytes))
    } catch {
      throw .badData("the cluster file '\(path)' (from \(source)) cannot be used: \(error.message)")
    }
  }
}
