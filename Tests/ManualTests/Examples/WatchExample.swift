import QuartetClient

/// Shows the keys under a prefix, and then each change. A deleted row has no value.
func follow(_ prefix: String, in keyspace: Keyspace, show: (KeyValue) -> Void) async throws {
  let range = KeyRange(prefix: prefix)
  while !Task.isCancelled {
    do {
      var revision: Revision?
      for try await page in keyspace.pages(RangeQuery(range: range)) {
        revision = revision ?? page.revision
        for row in page.value.items { show(row) }
      }
      for try await update in keyspace.watch(range, after: revision) {
        for change in update.changes { show(change.item) }
      }
    } catch {
      guard error.code == .compacted else { throw error }
      print("changes were compacted: discard what was shown, and read again")
    }
  }
}
