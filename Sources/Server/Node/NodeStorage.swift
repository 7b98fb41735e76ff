public import QuartetBase
public import QuartetReplica
import QuartetStorage
public import QuartetTopology

/// Where a node keeps its data.
public struct NodeStorage: Sendable {
  /// Opens a node's storage at start-up. `warn` receives warnings for the node's log.
  public typealias Open =
    @Sendable (
      _ configuration: NodeConfiguration, _ warn: @escaping @Sendable (String) -> Void
    ) throws -> (record: NodeRecord, stores: any NodeStore)

  let open: Open

  public init(_ open: @escaping Open) { self.open = open }

  /// Storage in files in the configured data directory.
  public static let disk = NodeStorage { try openStores($0, on: PosixFiles(), warn: $1) }

  /// Opens the configured data directory on the file system `files`.
  public static func openStores(
    _ configuration: NodeConfiguration, on files: any Files, warn: @escaping @Sendable (String) -> Void = { _ in }
  ) throws -> (record: NodeRecord, stores: any NodeStore) {
    var random = SystemRandomNumberGenerator()
    var options = SQLiteNodeStore.Options(
      reserveBytes: configuration.storage.reserveBytes, checkpointPages: configuration.storage.checkpointPages,
      walCapBytes: configuration.storage.walCapBytes)
    options.warn = warn
    do throws(StorageError) {
      let (record, store) = try SQLiteNodeStore.open(
        directory: configuration.dataDirectory, files: files, random: &random, options: options)
      return (record, store)
    } catch {
      throw NodeStartError(error, in: configuration.dataDirectory)
    }
  }
}

extension NodeStartError {
  init(_ error: StorageError, in directory: String) {
    self.init("the data directory '\(directory)' cannot be used: \(DataDirectoryCheck.describe(error, in: directory))")
  }
}
