public import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// One read of a patient's data, or one request that wrote about the patient.
public struct RecordedAccess: Hashable, Sendable {
  public var request: Identifier
  /// For a paper form it is when that was typed in.
  public var at: Instant
  /// It is `read`, or the name of an operation.
  public var operation: String
  public var agent: Agent
  /// The record under which it was noted.
  public var patient: ResourceID
  public var nation: Nation
  /// What was shown, or the resources that were written.
  public var subjects: [String]
  public var purpose: String?
  /// The reason for which a restricted record was opened.
  public var breakGlass: String?
  /// Whether nobody could tell if the record was restricted.
  public var isUnchecked: Bool

  public var isRead: Bool { operation == Access.operation }

  fileprivate init(_ record: RequestRecord, of patient: ResourceID, in nation: Nation) {
    let isRead = record.operation == Access.operation
    let told = isRead ? record.result : .null
    request = record.request
    at = record.clusterTime ?? record.at
    operation = record.operation
    agent = record.agent
    self.patient = patient
    self.nation = nation
    subjects = isRead ? [told["shown"]?.string].compactMap(\.self) : record.writes.map(\.reference)
    purpose = told["purpose"]?.string
    breakGlass = told["break-glass"]?.string
    isUnchecked = told["unchecked"] == true
  }
}

extension EncounterStore {
  /// Lists who has read or written a person's data in all four nations, the latest first.
  ///
  /// It covers merged records, and the records of calls that were linked to the person.
  ///
  /// - Parameter patient: the id ``Access/everybody`` stands for the reads of lists.
  public func accesses(to patient: ResourceID, limit: Int = 100, timeout: Interval = .seconds(5))
    async throws(EncounterError) -> [RecordedAccess]
  {
    let ids = patient.text == Access.everybody ? [patient] : try await recordIDs(of: patient, timeout)
    let answers = try await inEachNation { (nation) async throws(QuartetError) in
      var found: [RecordedAccess] = []
      for id in ids { found += try await accesses(under: id, in: nation, limit: limit, timeout) }
      return found
    }
    return Array(
      try answers.all().flatMap(\.value).sorted { ($0.at, $0.request.hex) > ($1.at, $1.request.hex) }.prefix(limit))
  }

  private func recordIDs(of patient: ResourceID, _ timeout: Interval) async throws(EncounterError) -> [ResourceID] {
    let located = try await read(R4.Patient.self, patient, includingHidden: true, timeout: timeout).id
    var search = try await RecordSearch(self, located, scanning: []) { timeout }
    var ids = Set(search.ids)
    // A link may leave the record that was made with the call unmerged.
    let calls = try await search.encounters(limit: .max).map(\.encounter)
    ids.formUnion(try await RecordReader(self) { timeout }.callers(of: calls))
    return ids.sorted()
  }

  private func accesses(under patient: ResourceID, in nation: Nation, limit: Int, _ timeout: Interval)
    async throws(QuartetError) -> [RecordedAccess]
  {
    let (keyspace, options) = (store(of: nation), ReadOptions(timeout: timeout))
    var pages = keyspace.pages(
      RangeQuery(range: Keys.audit(patient), reverse: true), size: min(limit, 500), options: options
    )
    .makeAsyncIterator()
    var found: [RecordedAccess] = []
    while found.count < limit, let page = try await pages.next() {
      let requests = page.value.items.compactMap { Keys.request(ofAudit: $0.key) }
      for (request, row) in zip(requests, try await keyspace.get(requests.map(Keys.request), options: options).value) {
        guard let record = RequestRecord(row?.value?.bytes ?? [], request: request, home: nation),
          record.patient == patient
        else {
          reportDamage(Keys.request(request), of: nation)
          continue
        }
        found.append(RecordedAccess(record, of: patient, in: nation))
      }
    }
    return found
  }
}
