import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel

/// What the cluster's inventory knows of one archive file.
struct InventoryEntry: Equatable, Sendable {
  /// The entry for a file that must exist, but of which nothing else is known. Any authentic copy supersedes it.
  static let unknown: InventoryEntry = InventoryEntry(generation: 0, bytes: 0, digest: .zero)

  let generation: Int
  let bytes: Int64
  /// The SHA-256 digest of the file's encrypted body. The rest of the file has its own authentication code.
  let digest: Digest
  /// True if every run must read the file until one finds no problem. Without this, the retry of a failed run would
  /// read back other files, succeed, and so silence the alert.
  var needsCheck: Bool = false
  /// The administrator, time and reason of an acknowledged loss. Nil if no loss was acknowledged.
  var acknowledgement: String?

  var value: [UInt8] {
    JSONValue.object(present: [
      "generation": .integer(generation), "bytes": .integer(bytes), "digest": .string("\(digest)"),
      "check": needsCheck ? true : nil, "lost": acknowledgement.map { .string($0) },
    ]).serialized()
  }
}

extension InventoryEntry {
  fileprivate init?(_ row: KeyValue) {
    guard let json = row.json, let generation = json["generation"]?.int64, let bytes = json["bytes"]?.int64,
      let digest = Digest(hex: json["digest"]?.string ?? "")
    else { return nil }
    self.init(
      generation: Int(generation), bytes: bytes, digest: digest, needsCheck: json["check"] == true,
      acknowledgement: json["lost"]?.string)
  }
}

extension RetentionClient {
  /// Reads the inventory, by file name. If nations disagree about a file, the latest generation counts, and among
  /// equal generations England's entry.
  func inventory() async throws -> [String: InventoryEntry] {
    var entries: [String: InventoryEntry] = [:]
    for nation in Nation.allCases {
      try await scan(Keys.archiveInventory, of: nation, pageSize: 2_000) { rows in
        for row in rows {
          guard let name = ArchiveFile.name(endOf: row.key) else { continue }
          let entry: InventoryEntry = InventoryEntry(row) ?? .unknown
          let isNewest: Bool = entries[name].map { entry.generation > $0.generation } != false
          if isNewest { entries[name] = entry }
        }
      }
    }
    // Release 0.5.0 keeps no inventory, and records only the name of its latest file.
    if let latest = try await text(RetentionJobKeys.lastFile), ArchiveFile.isName(latest), entries[latest] == nil {
      entries[latest] = .unknown
    }
    return entries
  }

  /// Passes every archived call to `visit`, with the file that its stub names. This reads all Encounters.
  func scanStubs(_ visit: ([(call: ResourceAddress, file: String)]) throws -> Void) async throws {
    for nation in Nation.allCases {
      try await scan(KeyRange(prefix: Key("r/\(R4.Encounter.type)/")), of: nation) { rows in
        try visit(
          rows.compactMap { row in
            guard let file = row.json.flatMap({ R4.Encounter(json: $0) })?.archiveFile else { return nil }
            return ResourceAddress(endOf: row.key, in: nation).map { ($0, ArchiveFile.isName(file) ? file : "invalid") }
          })
      }
    }
  }
}

extension RetentionJob {
  /// Writes a file's entry into England's inventory.
  /// - Parameter nations: the nations whose rows the file holds. They get the entry too, so that the file stays listed
  ///   if England is restored to an earlier point than they are.
  func record(_ entry: InventoryEntry, of name: String, alsoIn nations: Set<Nation> = []) async throws {
    let targets: [Nation] = Nation.allCases.filter { $0 == .england || nations.contains($0) }
    try await apply(targets.map { [.set(RetentionJobKeys.inventory(name, in: $0), entry.value)] })
  }
}
