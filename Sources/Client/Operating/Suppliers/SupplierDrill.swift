import QuartetAdministration
package import QuartetBase
package import QuartetClient
import QuartetNetwork
package import QuartetTopology
import QuartetWire

/// Proves on a running cluster that a supplier may be lost: the other nodes stop talking to its nodes for a while.
package struct SupplierDrill {
  package let supplier: Supplier
  package let silenced: [String]
  private let client: QuartetClient
  private let view: ClusterView

  /// Changes nothing. It throws unless status says that the supplier may be lost.
  package init(_ name: String, _ client: QuartetClient, _ file: ClusterFile) async throws {
    let record = try await ClusterRecord(client, file)
    let known = record.view.nodes.compactMap { Supplier($0.file.supplier) }
    guard let supplier = known.first(where: { $0.label == Principal.label(ofSupplier: name) }) else {
      throw OperatingError.noSupplier(name, known)
    }
    self.supplier = supplier
    self.client = client
    view = record.view
    silenced = view.nodes.filter { $0.file.supplier == supplier.name }.map(\.name)
    guard record.level >= 2 else {
      throw OperatingError.refused("a drill needs feature level 2: run 'quartet cluster upgrade --finish' first")
    }
    guard view.changes.isEmpty else {
      throw OperatingError.refused("members are being changed: wait until that has ended")
    }
    let lost = Set(silenced)
    guard view.writesPossible, view.keyspaces.allSatisfy({ $0.margin(without: lost).writesPossible }) else {
      throw OperatingError(
        .notApplied, "mayNotBeLost",
        "there is no drill, because the loss of supplier \(supplier) would stop writes. May be lost now: \(view.marginLine)"
      )
    }
  }

  /// Returns the longest pause of writes, which it has recorded.
  /// - Parameter length: how long the silence lasts after writes have gone on.
  package func run(for length: Interval, say: (String) -> Void) async throws -> Interval {
    let pause = try await PauseMeter.during(client, view.keyspaces.map(\.name)) { meter in
      if case let stuck = try await meter.keyspacesWithoutWrites(within: .seconds(10)), !stuck.isEmpty {
        throw OperatingError(
          .unavailable, "unavailable", "there is no drill: \(WriteProblem.list(stuck)) took no write")
      }
      meter.reset()
      if case let refusals = await tell(.drill), let failure = refusals.first?.error {
        // A node that has refused may be in the drill of another command.
        _ = await tell(.endOfDrill, except: refusals.filter { $0.error.code == .invalidArgument }.map(\.node))
        throw failure
      }
      say("the other nodes do not talk to \(WriteProblem.list(silenced))")
      var stuck = try await meter.keyspacesWithoutWrites(within: .seconds(5))
      if stuck.isEmpty {
        say("every keyspace takes writes without supplier \(supplier)")
        try await Task.sleep(nanoseconds: UInt64(length.nanoseconds))
        stuck = try await meter.keyspacesWithoutWrites(within: .seconds(2))
      }
      let (pause, failures) = (meter.longest, await tell(.endOfDrill))
      guard let reason = stuck.isEmpty ? failures.first?.error.message : "\(WriteProblem.list(stuck)) took no writes"
      else {
        return pause
      }
      throw OperatingError(
        .partly, "drillFailed",
        "the loss of supplier \(supplier) is NOT proven: \(reason). The drill is over; see 'quartet cluster status'")
    }
    let editor = try await ControlEditor(client)
    let revision = try await editor.write([.drill(supplier: supplier.label, DrillRow(at: Clock.wall(), pause: pause))])
    _ = try await editor.nodesBehind(revision)
    return pause
  }

  private func tell(_ purpose: SupplierCut.Purpose, except skipped: [String] = []) async -> [(
    node: String, error: QuartetError
  )] {
    let others = view.nodes.filter { !(silenced + skipped).contains($0.name) }
    return await SupplierCut(supplier: supplier.label, purpose: purpose).send(to: others, client).failures
  }
}
