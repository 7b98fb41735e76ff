import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import Synchronization

/// Answers queue searches, which dispatch systems poll continuously, using a cache and ETags.
extension RequestContext {
  /// Answers from the cache. Returns nil if this caller cannot use the entry, in which case the ordinary search runs
  /// and reports any error.
  func answer(from hit: QueueCache.ValidatedQueue) async -> HTTPResponse? {
    guard mayUseQueueCache(of: hit.queue.nation), pass?.refusal(of: hit.queue.reads) == nil,
      UInt32(request.headers["x-max-age-ms"] ?? "0") != nil,
      let withheld = await cluster.unlessFailed({
        try await hit.queue.disclosure.withheld(from: self, in: cluster, isSearch: true)
      })
    else { return nil }
    let whole: HTTPResponse = hit.queue.response(at: hit.revision)
    guard !withheld.isEmpty else { return applyingIfNoneMatch(whole) }
    guard let json = try? JSONValue(parsing: whole.body, limits: ResponseFormat.answerLimits) else { return nil }
    return applyingIfNoneMatch(tagged(FHIRReader.ReadResponse(json: json.masking(withheld))))
  }

  /// Returns the response to a queue search that was read from the cluster, and keeps the queue for the next poll.
  func answer(
    queue answer: FHIRReader.ReadResponse, _ page: PagingParameters, _ reader: FHIRReader,
    withheld: [String: RestrictionStatus]
  )
    async throws
    -> HTTPResponse
  {
    let whole: HTTPResponse = tagged(answer)
    var facts: ResponseNotes.Facts = reader.notes.facts.withLock { $0 }
    if let queues, let name = CachedQueue.CacheKey(request), page.pins.isEmpty, !page.seeksSilent,
      let nation = facts.disclosure.list?.nation, mayUseQueueCache(of: nation)
    {
      try await facts.disclosure.removeWork(of: self, in: cluster)
      if let queue = CachedQueue(answer, whole, page, facts, reader.snapshot.state) { queues.insert(queue, as: name) }
    }
    return applyingIfNoneMatch(
      withheld.isEmpty ? whole : tagged(FHIRReader.ReadResponse(json: answer.json.masking(withheld))))
  }

  /// True if the caller may use the queue cache. Callers who work on tasks see all open ones, but an auditor needs a
  /// restriction check for each task, which the cache cannot provide.
  private func mayUseQueueCache(of nation: Nation) -> Bool {
    pass?.works(on: R4.Task.type, in: nation) != false
  }

  /// Returns the response with an ETag. The hash excludes the server's URLs, so that all servers compute the same tag.
  /// It is a keyed hash, because proxies log ETags.
  private func tagged(_ answer: FHIRReader.ReadResponse) -> HTTPResponse {
    let resources: [JSONValue] = answer.json.elements("entry").compactMap { $0["resource"] }
    let content: JSONValue = [.array(resources), answer.json["total"] ?? false, .bool(answer.json.hasNextPage)]
    let digest: Digest = cluster.secrets.digest(of: content.serialized())
    var response: HTTPResponse = answer.response
    response.headers.set("etag", "W/\"\(Identifier(high: digest.word0, low: digest.word1).hex)\"")
    return response
  }
}

extension JSONValue {
  var hasNextPage: Bool { elements("link").contains { $0["relation"] == "next" } }
}
