import QuartetBase
package import QuartetClient
import QuartetModel
import QuartetNetwork

/// The result of comparing the data of all replicas.
package struct VerifyReport: Sendable {
  /// A replica that was found corrupt since its node started, and was rebuilt automatically from the others. The
  /// replica is healthy again, but its disk may be faulty.
  package struct RebuiltReplica: Hashable, Sendable {
    package var node: String
    package var keyspace: String
  }

  package var keyspaces: [DigestComparison.Report]
  package var mended: [RebuiltReplica] = []
  /// The keyspaces that were not compared, because no leader answered with their current revision.
  package var silent: [String] = []

  package var nodes: [DigestComparison.NodeReport] { keyspaces.flatMap(\.nodes) }

  /// Whether a node has the same rows as a majority in every keyspace, and nothing was wrong with it. Without a
  /// majority, the nodes of one supplier might agree only with each other.
  func isEqualEverywhere(_ node: String) -> Bool {
    silent.isEmpty
      && keyspaces.allSatisfy { keyspace in
        let equal: [String] = keyspace.nodes.filter { $0.isVerified && !$0.isWrong }.map(\.name)
        return equal.contains(node) && 2 * equal.count > keyspace.nodes.count
      }
  }

  /// Compares the replicas of all members.
  /// - Parameters:
  ///   - keyspace: nil for all.
  ///   - say: receives progress messages.
  package static func verify(
    _ keyspace: String?, _ client: QuartetClient, _ cluster: ClusterFile, timeout: Interval,
    say: (String) -> Void
  ) async throws -> VerifyReport {
    var names = try await client.cluster(timeout: timeout).keyspaces.map(\.name)
    guard !names.isEmpty else {
      throw QuartetError(
        code: .unavailable, outcome: .notApplied,
        message:
          "nothing was verified, because the node that answered belongs to no cluster: see 'quartet cluster status'")
    }
    if let keyspace {
      guard names.contains(keyspace) else {
        let known: String = names.joined(separator: ", ")
        throw OperatingError(.notApplied, "unknownKeyspace", "there is no keyspace '\(keyspace)'; there are \(known)")
      }
      names = [keyspace]
    }
    let sources = await ClusterView.askDirectly(client, cluster).nodes.map { node in
      // Shorten the timeout for an unreachable node, which would otherwise cost the full timeout in every keyspace.
      ClientDigestSource(
        client: client, name: node.name, timeout: node.status == nil ? min(timeout, .seconds(2)) : timeout)
    }
    var silent: [String] = []
    var reports: [DigestComparison.Report] = []
    for name in names {
      say("verifying \(name)")
      let query = RangeQuery(range: .all, countOnly: true)
      let all: Reply<RangeResult>
      do throws(QuartetError) {
        all = try await client.keyspace(name).range(query, options: ReadOptions(timeout: timeout))
      } catch {
        silent.append(name)
        guard [.deadlineExceeded, .unavailable].contains(error.code), silent != names else { throw error }
        continue
      }
      let comparison = DigestComparison(
        keyspace: name, revision: all.revision, sources: sources, keyCount: UInt64(clamping: all.value.count ?? 0))
      var meter = ProgressMeter()
      let report = await comparison.run { phase, done in
        meter.record(done, at: Clock.now())
        say("verifying \(name): \(meter.reading.text)\(phase.remark)")
      }
      reports.append(report)
    }
    let mended = await ClusterView.askDirectly(client, cluster).nodes.flatMap { node in
      (node.status?.groups ?? []).filter { $0.rebuilds > 0 && names.contains($0.keyspace) }
        .map { RebuiltReplica(node: node.file.name, keyspace: $0.keyspace) }
    }
    return VerifyReport(keyspaces: reports, mended: mended, silent: silent)
  }
}

extension DigestComparison.NodeReport {
  /// Whether the node reported corruption or an error, or its data disagrees with other replicas.
  package var isWrong: Bool {
    if !damaged.isEmpty || !error.isEmpty { return true }
    switch verdict {
    case .equal, .notVerified: return false
    case .differs, .undecided: return true
    }
  }

  /// Whether the node's rows were compared with those of the other replicas.
  package var isVerified: Bool { if case .notVerified = verdict { false } else { true } }
}

extension DigestComparison.Phase {
  fileprivate var remark: String {
    switch self {
    case .scanning: ""
    case .checkingByKey(let node): " (\(node) checks key by key)"
    case .locatingDifference(let node): " (\(node) differs; finding the first key)"
    }
  }
}
