import QuartetBase
import QuartetJSON
package import QuartetModel

/// A rules file: the roles, grants, tokens, revocations and isolations that an administrator has approved.
///
/// The file holds the same rows as the cluster metadata, but no node can write it. It also lists the hashes of its
/// earlier versions, so that a deployment can tell an older copy from one with other changes.
package struct ApprovedRules: Hashable, Sendable {
  package struct Invalid: Error, CustomStringConvertible {
    package let description: String
  }

  package static let sizeMax: Int = 16 << 20
  private static let format: Int64 = 1
  private static let hashDigits: Int = 16

  package private(set) var rows: [ControlKey: Value] = [:]
  package private(set) var metadata: ControlRows = ControlRows()
  /// The file's content. It is empty before the first export.
  package private(set) var bytes: [UInt8] = []
  private var earlier: [String] = []
  /// The access that was removed here while the cluster did not answer, so that the cluster may still allow it.
  package private(set) var unconfirmed: [String] = []

  /// Counts the file's versions, from 1.
  package var serial: Int { bytes.isEmpty ? 0 : earlier.count + 1 }

  /// Creates the state before the first export, which allows nothing.
  package init() {}

  package init(parsing bytes: [UInt8]) throws(Invalid) {
    let document: JSONValue
    do { document = try JSONValue(file: bytes) } catch { throw Invalid(description: "it is not JSON: \(error)") }
    guard let format = document["format"]?.int64, let members = document["rules"]?.members,
      let hashes = document["earlier"]?.array
    else { throw Invalid(description: "it is not a rules file, which 'quartet rules export' writes") }
    guard format == Self.format else { throw Invalid(description: "its format \(format) needs a newer version") }

    for member in members {
      // Refuse an unknown row, because it might be a kind of revocation.
      guard let key = ControlKey(Key(member.name)), key.isAccessRule else {
        throw Invalid(description: "'\(member.name)' is not an access rule that this version knows")
      }
      rows[key] = Value(member.value.serialized())
    }
    do { metadata = try ControlRows(rows: rows) } catch { throw Invalid(description: error.description) }
    self.bytes = bytes
    earlier = hashes.compactMap(\.string)
    unconfirmed = document["unconfirmed"]?.array?.compactMap(\.string) ?? []
    guard document["serial"]?.int64 == Int64(serial) else {
      throw Invalid(description: "its serial number does not match its list of earlier versions")
    }
  }

  /// Returns the next version, or this one if the changes make no difference.
  /// - Parameter isConfirmed: whether the cluster is known to have the changes too.
  package func applying(_ changes: [ControlRows.Change], isConfirmed: Bool = true) throws(Invalid) -> ApprovedRules {
    let next: ApprovedRules = try applying(changes, unconfirmed: unconfirmed)
    guard !isConfirmed else { return next }
    return try applying(changes, unconfirmed: unconfirmed + metadata.access(beyond: next.metadata))
  }

  private func applying(_ changes: [ControlRows.Change], unconfirmed: [String]) throws(Invalid) -> ApprovedRules {
    var rows: [ControlKey: Value] = rows
    for change in changes {
      if case .deletion(let key) = change { rows[key] = nil }
      if let row = change.row, row.key.isAccessRule { rows[row.key] = row.value }
    }
    return try replacing(rows, unconfirmed: unconfirmed)
  }

  /// Returns the next version, with exactly the access rules of `cluster`. A node may have forged those, so an
  /// administrator must review the difference before it is saved.
  package func adopting(_ cluster: ControlRows) throws(Invalid) -> ApprovedRules {
    var changes: [ControlRows.Change] = rows.keys.map { .deletion($0) }
    changes += cluster.roles.values.map { .role($0) }
    changes += cluster.grants.map { .grant($0.key, roles: $0.value) }
    changes += cluster.tokens.map { .token($0.key, $0.value) }
    changes += cluster.revoked.map { .revoked($0.key, $0.value) }
    changes += cluster.revokedNames.map { .revokedName($0.key, $0.value) }
    changes += cluster.suppliers.values.map { .supplier($0) }
    return try applying(changes, unconfirmed: [])
  }

  private func replacing(_ rows: [ControlKey: Value], unconfirmed: [String]) throws(Invalid) -> ApprovedRules {
    guard rows != self.rows || bytes.isEmpty else { return self }
    let own: [String] = bytes.isEmpty ? [] : [String(Digest(of: bytes).description.prefix(Self.hashDigits))]
    let members: [JSONMember] = rows.sorted { $0.key.key < $1.key.key }.map { key, value in
      JSONMember(String(decoding: key.key.bytes, as: UTF8.self), (try? JSONValue(parsing: value.bytes)) ?? .null)
    }
    let document: JSONValue = [
      "format": .integer(Self.format), "serial": .integer(serial + 1), "rules": .object(members),
      "earlier": .array((earlier + own).map { .string($0) }), "unconfirmed": .array(unconfirmed.map { .string($0) }),
    ]
    return try ApprovedRules(parsing: document.serialized(.pretty) + [0x0A])
  }
}

extension ControlRows {
  /// Parses rows that do not come from a running cluster, and so have no revisions.
  package init(rows: [ControlKey: Value]) throws(Unreadable) {
    try self.init(
      rows.map { KeyValue(key: $0.key.key, value: $0.value, createRevision: .zero, modRevision: .zero, version: 1) })
  }
}

extension ControlRows.Change {
  /// The row that this change writes, or nil if it writes none.
  package var row: (key: ControlKey, value: Value)? {
    // The transaction is built only for its encoding, and is never run.
    guard case .put(let key, let value, _)? = ControlRows().transaction([self]).success.first else { return nil }
    return ControlKey(key).map { ($0, value) }
  }
}
