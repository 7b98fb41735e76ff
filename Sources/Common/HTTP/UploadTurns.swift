import QuartetBase
import QuartetNetwork

/// Lets the large uploads of each authenticated caller take turns. Only the server's thread uses it.
///
/// An upload has its turn until it is answered. The others stay unread meanwhile, because refusing a body that has been
/// received wastes the work of sending and parsing it.
struct UploadTurns {
  private let bytesMax: Int
  /// Each caller's uploads, in their order of arrival.
  private var uploads: [Principal: [(connection: ConnectionID, bytes: Int)]] = [:]
  private var callers: [ConnectionID: Principal] = [:]

  init(bytesMax: Int) { self.bytesMax = bytesMax }

  /// Returns whether the upload has its turn at once.
  mutating func add(_ connection: ConnectionID, of caller: Principal, bytes: Int) -> Bool {
    callers[connection] = caller
    uploads[caller, default: []].append((connection, bytes))
    return connectionsWithTurn(of: caller).last == connection
  }

  /// Ends the connection's upload, if it has one. Returns the connections of its caller that now have their turn.
  mutating func remove(_ connection: ConnectionID) -> [ConnectionID] {
    guard !callers.isEmpty, let caller = callers.removeValue(forKey: connection) else { return [] }
    uploads[caller]?.removeAll { $0.connection == connection }
    if uploads[caller]?.isEmpty == true { uploads[caller] = nil }
    return connectionsWithTurn(of: caller)
  }

  /// The first upload has its turn whatever its size.
  private func connectionsWithTurn(of caller: Principal) -> [ConnectionID] {
    var connections: [ConnectionID] = []
    var bytes: Int = 0
    for upload in uploads[caller] ?? [] {
      bytes += upload.bytes
      guard bytes <= bytesMax || connections.isEmpty else { break }
      connections.append(upload.connection)
    }
    return connections
  }
}
