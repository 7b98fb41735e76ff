import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel

/// Plans the row edits that archive one call or recall it.
///
/// Archiving first replaces the Encounter with a stub that names the archive file, and a recall restores the Encounter
/// last. So the stub exists for as long as any of the call's rows is missing from the cluster.
struct CallArchiveEdits {
  let call: CurrentResource
  let parts: [CurrentResource]
  private let file: String
  private let requests: [StoredRequest]
  private let edits: ResourceEdits

  /// - Parameter rows: the call's rows in the archive file.
  init?(_ address: ResourceAddress, _ rows: RowSet?, in file: String, secrets: IndexKeys) {
    guard let rows, let call = rows.resource(address) else { return nil }
    self.call = call
    self.file = file
    parts = rows.resources.filter { $0.address != address }
    requests = rows.requests
    edits = ResourceEdits(rows: rows, secrets: secrets)
  }

  private var rows: RowSet { edits.rows }
  private var home: Nation { call.address.nation }
  private var nations: [Nation] { [home] + Nation.allCases.filter { $0 != home } }
  private var marker: RowAddress { RowAddress(home, Keys.archiving(call.address.id)) }
  var addresses: [ResourceAddress] { ([call] + parts).map(\.address) }

  /// The edit that writes a row to mark this call as being archived or recalled, so that the next run can finish the
  /// work after an interruption. A later edit deletes the row, so it is never stored if all the edits fit in one
  /// transaction.
  private var marking: RowEdit {
    let names: [String] =
      addresses.map(\.description)
      + requests.filter { !$0.record.writes.isEmpty }.map { "request/\($0.record.request.hex)" }
    return .set(marker, ArchiveMove(file: file, names: names).bytes)
  }

  // MARK: Archiving

  /// Returns the edits that replace the Encounter with its stub.
  /// - Parameter record: the request record of the `archive` operation, to which this adds the stub's write. To save
  ///   space, it gets no access log entry.
  func stubbing(as record: RequestRecord) -> [RowEdit] {
    let address: ResourceAddress = call.address
    guard let encounter = R4.Encounter(json: call.json) else {
      preconditionFailure("the call to archive is not an Encounter")
    }
    let caller: ResourceID? = call.oldHeads.first.flatMap(rows.head)?.caller(of: address.id)
    let json: JSONValue = encounter.stub(naming: file, caller: caller).json
    let body: [UInt8] = json.serialized()
    let head: ResourceHead = ResourceHead(
      version: 1, chain: ResourceHead.chain(after: .zero, version: 1, body: body), isHidden: call.head.isHidden,
      isImported: true, request: record.request, at: record.at)
    var stub: RowSet = RowSet()
    stub[address.head] = head.bytes
    stub[address.body] = body

    var request: StoredRequest = StoredRequest(nation: home, record: record)
    request.record.writes = [VersionedID(type: address.type, id: address.id, version: 1)]
    let replacement: [RowEdit] = ResourceEdits(rows: stub, secrets: edits.secrets)
      .restoration(of: CurrentResource(address: address, head: head, json: json), over: rows)
    return [marking] + replacement + request.creation + edits.sideRowRemoval(of: call)
  }

  /// The edits that delete the call's other rows once the stub is written. A resource is deleted before its earlier
  /// versions, so that those survive if it turns out to have changed.
  var removal: [[RowEdit]] {
    let leaving: Set<ResourceAddress> = Set(addresses)
    let own: [ResourceID?] = [nil, R4.Encounter(json: call.json)?.patient] + rows.patients.map(\.id)
    var groups: [[RowEdit]] = []
    // Transfer the claims on prescription numbers to the archive. While a prescription is archived, only its claim
    // shows that the number was used.
    for part in parts {
      groups += edits.claims(of: part).map {
        [.reassignClaim($0, from: "\(part.address)", to: part.address.nation.archiveOwner, call: call.address.id)]
      }
    }
    for nation in nations {
      groups += parts.filter { $0.address.nation == nation }.map {
        edits.removal(of: $0) + $0.address.reservingID(true)
      }
      groups += ([call] + parts).filter { $0.address.nation == nation }.flatMap(edits.historyRemoval).map { [$0] }
      groups += requests.filter { $0.nation == nation }.map {
        [
          .request(
            RequestRecordEdit(
              kind: .archive, request: $0, resources: leaving, isInOtherLog: !own.contains($0.record.patient))
          )
        ]
      }
    }
    return groups + [[.set(marker, nil)]]
  }

  // MARK: Recalling

  /// Returns the edits that restore the call, and the resources that are not restored because the cluster has different
  /// content for them.
  /// - Parameter current: the cluster's current rows for ``addresses``, and the record of the request that wrote the
  ///   stub.
  func recall(over current: RowSet) -> (groups: [[RowEdit]], differing: [ResourceAddress]) {
    let stub: CurrentResource? = current.resource(call.address).flatMap {
      $0.archiveFile == file && $0.head.version == 1 ? $0 : nil
    }
    func returns(_ resource: CurrentResource) -> Bool {
      let head: RowAddress = resource.address.head
      return current[head] == nil || current[head] == rows[head] || resource.address == stub?.address
    }
    let returning: [CurrentResource] = ([call] + parts).filter(returns)
    let names: Set<ResourceAddress> = Set(returning.map(\.address))

    var groups: [[RowEdit]] = [[marking]]
    for nation in nations.reversed() {
      let own: [CurrentResource] = returning.filter { $0.address.nation == nation }
      groups += own.flatMap(edits.historyRestoration).map { [$0] }
      groups += requests.filter { $0.nation == nation }.map {
        [.request(RequestRecordEdit(kind: .recall(writer: firstWriter(of: $0)), request: $0, resources: names))]
      }
      groups += own.filter { current[$0.address.head] == nil }.map {
        edits.restoration(of: $0, over: RowSet()) + $0.address.reservingID(false)
      }
    }
    for part in parts {
      groups += edits.claims(of: part).map {
        [.reassignClaim($0, from: part.address.nation.archiveOwner, to: "\(part.address)", call: nil)]
      }
    }
    groups.append((stub.map { unstubbing($0, in: current) } ?? []) + [.set(marker, nil)])
    return (groups, addresses.filter { !names.contains($0) && current[$0.body] != rows[$0.body] })
  }

  private func unstubbing(_ stub: CurrentResource, in current: RowSet) -> [RowEdit] {
    var group: [RowEdit] = edits.restoration(of: call, over: current)
    for request in current.requestRows(of: stub).compactMap(current.request) {
      if request.record.operation == RetentionOperation.archive {
        group.append(.set(request.row, nil))
      } else {
        // An import wrote this stub, not an archive run. The import's request record can list other resources too, so
        // keep the record and remove only the stub from its list.
        group.append(.request(RequestRecordEdit(kind: .archive, request: request, resources: [stub.address])))
      }
    }
    return group
  }

  private func firstWriter(of request: StoredRequest) -> [UInt8] {
    if let known = rows[request.writerRow] { return known }
    let original: RowSet.Row? = [request.row, request.auditRow].compactMap { $0.flatMap { rows.rows[$0] } }.first {
      $0.version == 1
    }
    return Array((original?.stamp?.writer.sender ?? "").utf8)
  }
}

extension CurrentResource {
  var archiveFile: String? { R4.Encounter(json: json)?.archiveFile }
}
