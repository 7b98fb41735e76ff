package import QuartetBase

/// Something of a keyspace that all callers draw on.
package enum SharedResource: UInt8, Hashable, Sendable, CaseIterable {
  /// Bytes that are written in one second.
  case bytes
  case sessions
  case leases
  case watchers
  /// Requests that are remembered by their ids.
  case remembered

  /// The name in control rows, options and JSON.
  package var word: String { "\(self)" }

  /// The name in sentences.
  package var title: String {
    switch self {
    case .bytes: "written bytes"
    case .remembered: "remembered requests"
    case .sessions, .leases, .watchers: word
    }
  }

  package func text(of amount: Int) -> String {
    self == .bytes ? "\(Quantities.bytes(UInt64(amount)))/s" : "\(amount)"
  }
}

/// An amount of each ``SharedResource``.
package struct ResourceAmounts: Hashable, Sendable {
  /// As a share, this amount sets no bound.
  package static let unbounded: Int = 1 << 50

  // A dictionary would be hashed for every write.
  private var amounts: SIMD8<Int> = .zero

  package init(_ amounts: [SharedResource: Int] = [:]) {
    for (resource, amount) in amounts { self[resource] = amount }
  }

  package subscript(resource: SharedResource) -> Int {
    get { amounts[Int(resource.rawValue)] }
    set { amounts[Int(resource.rawValue)] = newValue }
  }

  package var isEmpty: Bool { amounts == .zero }

  package mutating func raise(to other: ResourceAmounts) { amounts = pointwiseMax(amounts, other.amounts) }

  /// Takes from `other` what is zero here.
  package mutating func fill(from other: ResourceAmounts) {
    amounts.replace(with: other.amounts, where: amounts .== 0)
  }
}

/// What one name uses of one keyspace, as the keyspace's leader counts it.
package struct CallerUse: Hashable, Sendable {
  /// A node tells at most so many names for each keyspace.
  package static let namesMax: Int = 200
  package static let refusalsShownFor: Interval = .seconds(300)

  package var keyspace: String
  package var name: String
  package var used: ResourceAmounts = ResourceAmounts()
  package var share: ResourceAmounts = ResourceAmounts()
  /// The requests that were refused lately because of the share.
  package var refusals: UInt64 = 0
  /// The shares that the name has met in the last five minutes.
  package var met: [SharedResource] = []

  package init(keyspace: String, name: String) {
    self.keyspace = keyspace
    self.name = name
  }

  /// The greatest part of a share that is used.
  package var fullness: Double {
    SharedResource.allCases.map { Double(used[$0]) / Double(max(share[$0], 1)) }.max() ?? 0
  }
}

/// Keyspace, name, refusals (8); then for each resource the use (8), the share (8) and whether it was met (1).
extension CallerUse: WirePart {
  static let byteCountMin: Int = 16 + 17 * SharedResource.allCases.count

  func write(to writer: inout ByteWriter) {
    writer.text(keyspace)
    writer.prose(name)
    writer.u64(refusals)
    for resource in SharedResource.allCases {
      writer.i64(Int64(used[resource]))
      writer.i64(Int64(share[resource]))
      writer.bool(met.contains(resource))
    }
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    keyspace = try reader.name("caller's keyspace")
    name = try reader.prose("caller's name")
    refusals = try reader.counter("caller's refusals")
    for resource in SharedResource.allCases {
      used[resource] = try reader.natural("caller's use", limit: ResourceAmounts.unbounded)
      share[resource] = try reader.natural("caller's share", limit: ResourceAmounts.unbounded)
      if try reader.bool("whether a share was met") { met.append(resource) }
    }
  }
}

extension ClientReply {
  /// The same reply for a client of protocol 3, which knows no shares.
  package var forProtocol3: ClientReply {
    var reply = self
    switch body {
    case .status(var status):
      status.detail?.facts?.callers = nil
      status.detail?.facts?.certificates = nil
      reply.body = .status(status)
    case .failed(var failure):
      failure.isOverRate = false
      reply.body = .failed(failure)
    default: break
    }
    return reply
  }
}
