import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetWire

/// Rows and where they come from, as JSON and as text.
struct RowOutput {
  var form: ByteForm
  /// It is nil unless a key file was given.
  var cipher: RowCipher?

  static let encrypted = "(encrypted)"

  /// Returns the bytes that stand for a row's value. It is nil for an encrypted one that cannot be shown.
  func content(of row: KeyValue) -> [UInt8]? {
    guard let value = row.value, value.isEncrypted else { return row.value?.bytes }
    if let plain = try? cipher?.open(value, at: row.key) { return plain.bytes }
    return form == .automatic || cipher != nil ? nil : value.bytes
  }

  /// Whether the row is in clear although the key file accepts only encrypted ones. It may be forged.
  func isUnaccepted(_ row: KeyValue) -> Bool {
    guard let value = row.value, !value.isEncrypted, let cipher, RowCipher.covers(row.key) else { return false }
    return (try? cipher.open(value, at: row.key)) == nil
  }

  /// Returns the words that stand before the value of such a row in a listing.
  func mark(of row: KeyValue) -> String { isUnaccepted(row) ? "(not encrypted) " : "" }

  func json(_ row: KeyValue) -> JSONValue {
    // Keys are read by people in logs of scripts; only bytes that are no text are encoded.
    var members = [ByteForm.automatic.member("key", row.key.bytes)]
    if let bytes = content(of: row) { members.append(form.member("value", bytes)) }
    if let value = row.value, value.isEncrypted {
      members.append(JSONMember("key_id", .string(DataKeys.text(ofKeyID: value.keyID))))
    }
    if isUnaccepted(row) { members.append(JSONMember("is_accepted", false)) }
    members += [
      JSONMember("create_revision", .integer(row.createRevision.rawValue)),
      JSONMember("mod_revision", .integer(row.modRevision.rawValue)),
      JSONMember("version", .integer(row.version)),
    ]
    if let lease = row.lease { members.append(JSONMember("lease", .integer(lease.rawValue))) }
    if let value = row.value {
      members.append(JSONMember("bytes", .integer(value.bytes.count)))
      members.append(JSONMember("digest", .string(value.digest.description)))
    }
    return .object(members)
  }

  func json(_ row: KeyValue?) -> JSONValue { row.map { json($0) } ?? .null }

  func json(_ item: HistoryItem) -> JSONValue {
    var value = json(item.item)
    value.setMember("deleted", to: .bool(item.isDeletion))
    for member in Stamp.members(item.stamp) { value.setMember(member.name, to: member.value) }
    return value
  }

  func json(_ result: OperationResult) -> JSONValue {
    switch result {
    case .put(let previous): return ["put": ["previous": json(previous)]]
    case .delete(let count, let previous):
      return ["delete": ["deleted": .integer(count), "previous": .array(previous.map { json($0) })]]
    case .range(let range):
      return [
        "range": [
          "count": .integer(range.count ?? 0), "more": .bool(range.more), "rows": .array(range.items.map { json($0) }),
        ]
      ]
    }
  }

  static func json(_ origin: Origin) -> JSONValue {
    [
      "keyspace": .string(origin.keyspace), "revision": .integer(origin.revision.rawValue),
      "node": .string(origin.node), "nation": .string(origin.nation), "cluster": .string(origin.cluster.description),
      "term": .integer(origin.term),
    ]
  }

  /// A value as the bytes that are printed.
  func bytes(_ content: [UInt8]) -> [UInt8] {
    switch form {
    case .automatic: content
    case .base64: Array((Base64.encode(content) + "\n").utf8)
    case .hex: Array((ByteText.hex(content) + "\n").utf8)
    }
  }

  /// One line of a range.
  func line(_ row: KeyValue) -> String {
    let key = TerminalText.escaped(bytes: row.key.bytes)
    guard row.value != nil else { return key }
    guard let content = content(of: row) else { return "\(key)\t\(Self.encrypted)" }
    switch form {
    case .automatic: return "\(key)\t\(mark(of: row))\(TerminalText.escaped(bytes: content))"
    case .base64: return "\(key)\t\(mark(of: row))\(Base64.encode(content))"
    case .hex: return "\(key)\t\(mark(of: row))\(ByteText.hex(content))"
    }
  }
}

extension Invocation {
  func rowOutput() throws(CommandFailure) -> RowOutput {
    if has("--hex"), has("--base64") { throw .usage("--hex and --base64 cannot be used together") }
    return RowOutput(form: has("--hex") ? .hex : has("--base64") ? .base64 : .automatic, cipher: try cipher(of: keyspaceName))
  }

  /// Returns nil unless keys are named. Scripts about plain keys must not fail for a file that the environment names.
  func cipher(of keyspace: String) throws(CommandFailure) -> RowCipher? {
    func read() throws(CommandFailure) -> IndexKeyFile { try IndexKeyFile(self, isSecret: (try? credentials()) != nil) }
    let file = has("--index-keys") ? try read() : try? read()
    guard let file, file.isNamed, let nation = Nation(keyspace) else { return nil }
    return RowCipher(file.keys, of: nation)
  }

  var keyspaceName: String { text("--keyspace") ?? Nation.england.description }

  /// Whether the only argument looks like a prefix, but is used as one key.
  var takesPrefixForKey: Bool { argument(0)?.hasSuffix("/") == true && argument(1) == nil && !has("--prefix") }

  func hintAtWhyNoKeyMatched() {
    if argument(0)?.contains("*") == true {
      console.say("'*' is not a wildcard: 'kv range' and 'kv delete' take a prefix without it, and --prefix")
    } else {
      console.say("each nation has its own keys: try another --keyspace, or list them with 'quartet kv range PREFIX --prefix'")
    }
  }

  /// A key of the command line.
  func key(_ word: String) throws(CommandFailure) -> Key {
    guard has("--hex-keys") else { return Key(word) }
    guard let bytes = ByteText.bytes(hex: word) else { throw .usage("with --hex-keys, keys must be pairs of hex digits") }
    return Key(bytes)
  }
}
