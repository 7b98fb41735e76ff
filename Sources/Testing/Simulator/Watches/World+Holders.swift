import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetWire

/// A simulated client in the `watches` profile. It acquires a key lease and a lock, and makes writes that are fenced by
/// the lock. At random it stalls or abandons the lease.
struct SimulatedHolder {
  var lease: LeaseID?
  var token: Revision?
  var sent = (transaction: Transaction(success: []), at: Moment.zero)
  /// The earliest time at which each lease may expire, according to the grants and renewals that this client received.
  var promised: [LeaseID: Moment] = [:]
}

extension World {
  private static let lockKey = Key("a-lock")

  func hold(_ position: Int, _ holder: SimulatedHolder) {
    judgePromises(position, holder)
    guard !isHealing else { return }
    let transaction = nextStep(of: holder)
    holders[position]?.sent = (transaction, now)
    let id = workload.nextCall()
    let write = Write(.transaction(transaction), correlation: Identifier(high: 0, low: id))
    tell(position, .call(CallID(id), Call(.write(keyspace: clients[position].keyspace, write), timeout: .seconds(3))))
  }

  private func nextStep(of holder: SimulatedHolder) -> Transaction {
    guard let lease = holder.lease else {
      return Transaction(.grant(timeToLive: random.interval(.seconds(2), .seconds(4))))
    }
    func put(_ key: Key, _ number: UInt64, if compares: [Compare] = [], isLeased: Bool) -> Transaction {
      var transaction = Transaction(
        compares: compares, success: [.put(key: key, value: Workload.value(number), wantsPrevious: false)])
      if isLeased { transaction.leases[key] = lease }
      return transaction
    }
    switch random.below(12) {
    case 0: return Transaction(.revoke(lease))
    case 1...4: return Transaction(.renew(lease))
    // Attach the lease to a key that other clients also put and delete.
    case 5, 6: return put(workload.keys[random.below(workload.keys.count)], 1, isLeased: true)
    default:
      let fence = Compare(key: Self.lockKey, relation: .equal, target: .createRevision(holder.token ?? .zero))
      guard let token = holder.token else { return put(Self.lockKey, 1, if: [fence], isLeased: true) }
      return put(ChangeLedger.guardedKey, token.rawValue, if: [fence], isLeased: false)
    }
  }

  func held(_ position: Int, _ holder: SimulatedHolder, _ result: Result<ClientReply, CallFailure>) {
    var holder = holder
    if case .success(let reply) = result, case .applied(let bytes, _) = reply.body,
      case .transaction(let answer)? = try? CommandResult(bytes: bytes)
    {
      if let lease = answer.leases.first {
        holder.lease = lease.id
        holder.promised[lease.id] = holder.sent.at + lease.timeToLive
      }
      if answer.succeeded, holder.sent.transaction.leases[Self.lockKey] != nil { holder.token = reply.header.revision }
      if answer.missingLease != nil { (holder.lease, holder.token) = (nil, nil) }
    }
    if random.oneIn(20) { (holder.lease, holder.token) = (nil, nil) }
    holders[position] = holder
    let pause = random.interval(.milliseconds(1), random.oneIn(10) ? .seconds(6) : .milliseconds(400))
    queue.schedule(.clientActs(client: position), at: now + pause)
  }

  func judgePromises(_ position: Int, _ holder: SimulatedHolder) {
    let expired = checks.changes[clients[position].group].expired
    for (lease, end) in holder.promised.sorted(by: { $0.key < $1.key }) {
      guard let ended = expired[lease] else { continue }
      holders[position]?.promised[lease] = nil
      if ended + clockError(over: .seconds(4)) < end {
        violation = violation ?? "leases: lease \(lease) expired \(end - ended) too early"
      }
    }
  }
}
