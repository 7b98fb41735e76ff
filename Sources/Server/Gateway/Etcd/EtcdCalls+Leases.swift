import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

extension LeaseID {
  /// Returns nil for zero, which means "no lease" in etcd.
  init?(etcd number: Int64?) {
    guard let number, number != 0 else { return nil }
    self.init(UInt64(bitPattern: number))
  }

  var json: JSONValue { .protobuf(Int64(bitPattern: rawValue)) }
}

/// Implements etcd's Lease service.
extension EtcdCalls {
  func grant(_ reader: inout MessageReader) async throws(GatewayError) -> JSONValue {
    let (seconds, chosen) = (try reader.int64("TTL") ?? 0, try reader.int64("ID") ?? 0)
    try reader.finish()
    guard chosen == 0 else { throw .unimplemented("field 'ID': leave it out, because the cluster chooses lease ids") }
    let allowed = LeaseState.timesToLive
    guard seconds <= allowed.upperBound.milliseconds / 1_000 else {
      throw GatewayError(
        .outOfRange, reason: "invalidArgument", error: EtcdText.leaseTooLong, "a lease's TTL must not exceed 7 days")
    }
    // As in etcd, a TTL below the minimum is raised to it, and the response reports the granted TTL.
    let step = LeaseStep.grant(timeToLive: max(.seconds(max(seconds, 0)), allowed.lowerBound))
    guard let reply = try await lease(step, writeOptions) else { throw .mismatch(.applied) }
    return ["header": EtcdAnswer.header(reply.origin), "ID": reply.value.id.json, "TTL": whole(reply.value.timeToLive)]
  }

  /// Renews the lease in each message of the body, and returns one line of JSON for each.
  func keepAlive(body: [UInt8]) async throws(GatewayError) -> [UInt8] {
    var ids: [LeaseID] = []
    for var reader in try MessageReader.stream(body: body) { ids.append(try Self.id(&reader)) }
    var lines: [[UInt8]] = []
    for id in ids { lines.append(try await keepAlive(id).serialized()) }
    return Array(lines.joined(separator: [UInt8(ascii: "\n")]))
  }

  private func keepAlive(_ id: LeaseID) async throws(GatewayError) -> JSONValue {
    guard let reply = try await lease(.renew(id), optionsWithoutRequestID) else { return ["result": ["ID": id.json]] }
    return ["result": ["header": EtcdAnswer.header(reply.origin), "ID": id.json, "TTL": whole(reply.value.timeToLive)]]
  }

  func revoke(_ reader: inout MessageReader) async throws(GatewayError) -> JSONValue {
    let id = try Self.id(&reader)
    do {
      return ["header": EtcdAnswer.header(try await store.leaseStep(.revoke(id), writeOptions).origin)]
    } catch {
      throw GatewayError(error)
    }
  }

  func timeToLive(_ reader: inout MessageReader) async throws(GatewayError) -> JSONValue {
    let wantsKeys = try reader.bool("keys")
    let id = try Self.id(&reader)
    guard let reply = try await lease(.inspect(id), optionsWithoutRequestID) else {
      return ["ID": id.json, "TTL": "-1"]
    }
    let keys = wantsKeys ? reply.value.keys.map { JSONValue.base64($0.bytes) } : []
    // Include `TTL` even if it is zero, because clients read it without checking that it is present.
    return .object(present: [
      "header": EtcdAnswer.header(reply.origin), "ID": id.json, "TTL": whole(reply.value.remaining),
      "grantedTTL": whole(reply.value.timeToLive), "keys": keys.isEmpty ? nil : .array(keys),
    ])
  }

  func leases(_ reader: inout MessageReader) async throws(GatewayError) -> JSONValue {
    try reader.finish()
    do {
      let reply = try await store.leases(options: optionsWithoutRequestID)
      let all: [JSONValue] = reply.value.map { ["ID": $0.id.json] }
      return .object(present: ["header": EtcdAnswer.header(reply.origin), "leases": all.isEmpty ? nil : .array(all)])
    } catch {
      throw GatewayError(error)
    }
  }

  /// Returns an error if the transaction would attach too many keys to a lease, and nil otherwise. The cluster reports
  /// all size limits with one code, so this inspects the leases to find out whether one is the cause.
  func fullLease(in transaction: Transaction) async -> GatewayError? {
    for id in Set(transaction.leases.values).sorted() {
      guard let held = try? await lease(.inspect(id), optionsWithoutRequestID)?.value.keys else { continue }
      let added = transaction.leases.filter { $0.value == id }.keys
      guard Set(held).union(added).count > LeaseState.keysMax else { continue }
      return GatewayError(
        .invalidArgument, reason: "tooLarge",
        "a lease holds at most \(LeaseState.keysMax) keys, and lease \(id) has \(held.count): "
          + "grant another lease for further keys")
    }
    return nil
  }

  /// Write options without the caller's request id, so that the request is not deduplicated. A renewal that returned
  /// the stored result of an earlier one would promise time that the lease does not have.
  private var optionsWithoutRequestID: WriteOptions {
    WriteOptions(actor: writeOptions.actor, timeout: deadline.remaining)
  }

  /// Returns nil if the lease has ended.
  private func lease(_ step: LeaseStep, _ options: WriteOptions) async throws(GatewayError) -> Reply<LeaseState>? {
    do {
      return try await store.oneLease(step, options)
    } catch {
      guard error.code == .leaseNotFound else { throw GatewayError(error) }
      return nil
    }
  }

  private static func id(_ reader: inout MessageReader) throws(GatewayError) -> LeaseID {
    let id = LeaseID(etcd: try reader.int64("ID")) ?? LeaseID(0)
    try reader.finish()
    return id
  }

  private func whole(_ time: Interval) -> JSONValue { .protobuf(time.milliseconds / 1_000) }
}
