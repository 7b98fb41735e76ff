import QuartetBackup
import QuartetBase
import QuartetEncounters
import QuartetModel

/// An archive file of which neither directory has an intact copy.
package struct LostFile: Sendable {
  package let name: String
  /// The archived calls that are lost with the file.
  package let calls: [ResourceAddress]
}

extension RetentionClient {
  /// Confirms that a file is lost, and finds its calls. Only an administrator may do this.
  package func lostFile(_ typedName: String, in storage: ArchiveStorage, holds: LegalHoldStore) async throws -> LostFile
  {
    let name: String = try ArchiveFile.name(in: typedName)
    try await holds.requireAdministrator(to: "acknowledge a lost file")
    try await store.within(timeout).requireOwnKeys()
    if let latest = try await text(RetentionJobKeys.lastFile) { try storage.requireMounted(latest: latest) }
    let listed: InventoryEntry? = try await inventory()[name]
    let found: FileInspection = FileInspection(try storage.copies(of: name), listed: listed, in: storage)
    if let copy = found.intact.first {
      throw EncounterError(
        .conflict,
        "the file is not lost: '\(copy.file.path)' is intact, and 'quartet archive run' repairs other copies from it")
    }
    if let failure = found.readFailure { throw failure }
    if let copy = found.outdated.first {
      throw EncounterError(
        .conflict,
        "'\(copy.path)' is an earlier generation: run 'quartet archive recall' with --file \(name), and delete it")
    }
    var calls: [ResourceAddress] = []
    try await scanStubs { calls += $0.filter { $0.file == name }.map(\.call) }
    guard listed != nil || !calls.isEmpty else {
      throw EncounterError(.notFound, "the cluster knows no file '\(name)': 'quartet archive run' names the lost files")
    }
    return LostFile(name: name, calls: calls)
  }

  /// Records a file's loss in the inventory, so that runs succeed without it. A run that finds the file lists it again.
  package func acknowledge(_ file: LostFile, reason: String) async throws {
    try await RetentionJob.run(in: self) { job in
      var inventory: [String: InventoryEntry] = try await inventory()
      var entry: InventoryEntry = inventory.removeValue(forKey: file.name) ?? .unknown
      entry.acknowledgement = "\(agent.user), \(try await now()): \(reason)"
      try await job.record(entry, of: file.name)
      // Give up the unfinished moves of the file's calls, which no run could finish.
      for nation in Nation.allCases {
        try await scan(Keys.archiving, of: nation) { markers in
          let stuck: [KeyValue] = markers.filter { ArchiveMove($0.value?.bytes ?? [])?.file == file.name }
          try await job.apply(stuck.map { [.set(RowAddress(nation, $0.key), nil)] })
        }
      }
      // Erasures require the latest file in both directories, so another file must take that part.
      let latest: String? = inventory.filter { $0.value.acknowledgement == nil }.keys.max()
      try await job.apply([
        [.replaceIfUnchanged(RetentionJobKeys.lastFile, old: Array(file.name.utf8), new: latest.map { Array($0.utf8) })]
      ])
    }
  }
}
