import Glibc
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetOperating
import QuartetSystem

/// The list of refused suppliers in a command's cluster file, which `isolate` and `readmit` keep up to date.
///
/// A failure to write is only a warning, because it must not delay the change in the cluster.
struct RefusalList {
  private let found: ClusterDiscovery.Found
  private let label: String
  private let console: Console
  /// False if ``refuse(keys:)`` could not write the file.
  private(set) var isSaved: Bool = true

  /// Returns nil without TLS, where a client cannot tell a node's supplier.
  init?(_ invocation: Invocation, supplier: String) throws(CommandFailure) {
    found = try invocation.findCluster()
    guard try invocation.tlsFiles(for: found) != nil else { return nil }
    label = Principal.label(ofSupplier: supplier)
    console = invocation.console
  }

  var path: String { found.path }

  /// Lists the name before the keys are known. It stays silent, because ``refuse(keys:)`` follows and reports a failure.
  func refuseName() { _ = save { [label] in $0.union(.init(names: [label])) } }

  mutating func refuse(keys: Set<Digest>) {
    let added = QuartetClient.RefusedSuppliers(names: [label], keys: keys)
    guard let problem = save({ $0.union(added) }) else { return }
    let field: JSONValue = found.cluster.refused.union(added).json
    console.warn("\(problem). Add this to each cluster.json yourself: \"refused\": \(field.text())")
    isSaved = false
  }

  /// Removes the supplier's name, and keeps its former keys.
  func readmit() {
    guard let problem = save({ [label] in .init(names: $0.labels.subtracting([label]), keys: $0.keys) }) else { return }
    console.warn("\(problem). Remove \"\(label)\" from \"refused\" in each cluster.json yourself")
  }

  /// Changes only the list, and keeps the file's other fields and its mode. Returns the reason if it cannot.
  private func save(_ change: (QuartetClient.RefusedSuppliers) -> QuartetClient.RefusedSuppliers) -> String? {
    var facts = stat()
    guard found.seeds.isEmpty, stat(path, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG,
      let bytes = try? LocalFiles.contents(of: path, limit: ClusterFile.sizeMax),
      var document = try? JSONValue(clusterFile: bytes), let target = realpath(path, nil)
    else { return "'\(path)' is not a cluster.json, so it cannot list refused suppliers" }
    defer { free(target) }
    do {
      let before = try QuartetClient.RefusedSuppliers(inClusterFile: document)
      let after: QuartetClient.RefusedSuppliers = change(before)
      guard after.json != before.json else { return nil }
      document.setMember("refused", to: after.json)
      let mode: mode_t = facts.st_mode & 0o777
      try LocalFiles.replace(String(cString: target), with: document.serialized(.pretty) + [0x0A], mode: mode)
      return nil
    } catch {
      return "the list of refused suppliers is not updated: \(error)"
    }
  }
}
