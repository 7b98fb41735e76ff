import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel

/// Plans how one call's rows leave the cluster, or come back. The stub stands for as long as any of them is missing.
struct CallMove {
  let call: Resource
  let parts: [Resource]
  private let file: String
  private let requests: [StoredRequest]
  private let edits: ResourceEdits

  /// - Parameter rows: what the file holds of the call.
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

  /// In a move of one transaction, this and the marker's deletion cancel out.
  private var marking: RowEdit {
    let names: [String] =
      addresses.map(\.description)
      + requests.filter { !$0.record.writes.isEmpty }.map { "request/\($0.record.request.hex)" }
    return .set(marker, ArchiveMove(file: file, names: names).bytes)
  }

  // MARK: Archiving

  /// - Parameter record: that of the operation `archive`, without its write. It gets no line in the access log, to save space.
  func stubbing(as record: RequestRecord) -> [RowEdit] {
    let address: ResourceAddress = call.address
    guard let encounter = R4.Encounter(json: call.json) else { preconditionFailure("a call is an encounter") }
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
      .restoration(of: Resource(address: address, head: head, json: json), over: rows)
    return [marking] + replacement + request.creation + edits.sideRowRemoval(of: call)
  }

  /// What follows the stub. A part's history goes after the part, which may turn out to have changed.
  var removal: [[RowEdit]] {
    let leaving: Set<ResourceAddress> = Set(addresses)
    let own: [ResourceID?] = [nil, R4.Encounter(json: call.json)?.patient] + rows.patients.map(\.id)
    var groups: [[RowEdit]] = []
    // While an item is away, only its claim says that the number was used.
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
            RequestEdit(kind: .archive, request: $0, resources: leaving, isInOtherLog: !own.contains($0.record.patient))
          )
        ]
      }
    }
    return groups + [[.set(marker, nil)]]
  }

  // MARK: Recalling

  /// Returns the edits, and the resources that stay as they are because the cluster has other content for them.
  ///
  /// - Parameter current: what the cluster has of ``addresses``, and the record of the request that wrote the stub.
  func recall(over current: RowSet) -> (groups: [[RowEdit]], differing: [ResourceAddress]) {
    let stub: Resource? = current.resource(call.address).flatMap {
      $0.archiveFile == file && $0.head.version == 1 ? $0 : nil
    }
    func returns(_ resource: Resource) -> Bool {
      let head: RowAddress = resource.address.head
      return current[head] == nil || current[head] == rows[head] || resource.address == stub?.address
    }
    let returning: [Resource] = ([call] + parts).filter(returns)
    let names: Set<ResourceAddress> = Set(returning.map(\.address))

    var groups: [[RowEdit]] = [[marking]]
    for nation in nations.reversed() {
      let own: [Resource] = returning.filter { $0.address.nation == nation }
      groups += own.flatMap(edits.historyRestoration).map { [$0] }
      groups += requests.filter { $0.nation == nation }.map {
        [.request(RequestEdit(kind: .recall(writer: firstWriter(of: $0)), request: $0, resources: names))]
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

  private func unstubbing(_ stub: Resource, in current: RowSet) -> [RowEdit] {
    var group: [RowEdit] = edits.restoration(of: call, over: current)
    for request in current.requestRows(of: stub).compactMap(current.request) {
      if request.record.operation == RetentionOperation.archive {
        group.append(.set(request.row, nil))
      } else {
        // The stub came with an import, whose record has other resources too.
        group.append(.request(RequestEdit(kind: .archive, request: request, resources: [stub.address])))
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

extension Resource {
  var archiveFile: String? { R4.Encounter(json: json)?.archiveFile }
}
