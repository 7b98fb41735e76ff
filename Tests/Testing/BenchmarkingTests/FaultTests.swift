import QuartetBase
import QuartetBenchmarking
import Testing

@Suite struct FaultTests {
  private func dropped(by fault: Fault, at supplier: FaultTopology.Supplier) -> [String] {
    guard case .filter(let filter) = fault.steps(at: supplier, lasting: .seconds(8))[0].action else { return [] }
    return filter.matches
  }

  @Test func closedClientPortsLeaveThePeerPortOpen() {
    let rule = "ip saddr != { 10.77.0.5 } ip daddr { 10.77.0.5 } tcp dport { 7400, 7402 }"
    #expect(dropped(by: .clientPorts, at: .c) == [rule])
  }

  @Test func aPartialPartitionSparesTheThirdSupplier() {
    let rules = [
      "ip saddr { 10.77.0.5, 10.77.0.100 } ip daddr { 10.77.0.1, 10.77.0.2 }",
      "ip saddr { 10.77.0.1, 10.77.0.2 } ip daddr { 10.77.0.5, 10.77.0.100 }",
    ]
    #expect(dropped(by: .partialPartition, at: .a) == rules)
  }

  @Test func flappingRepeatsUntilTheEnd() {
    let steps = Fault.flaps.steps(at: .b, lasting: .seconds(8))
    #expect(steps.map(\.offset.milliseconds) == [0, 2_000, 5_000, 7_000])
    #expect(steps.map { $0.action == .filter(.open) } == [false, true, false, true])
  }

  @Test(arguments: FaultTopology.Supplier.allCases)
  func theProbedKeyspacePrefersTheFaultySupplier(supplier: FaultTopology.Supplier) {
    let preferred = FaultTopology.nodes.filter { $0.nation == supplier.keyspace }
    #expect(Set(preferred.map(\.supplier)) == [supplier])
  }

  @Test(arguments: FaultTopology.nodes)
  func aRetryGoesToAnotherSupplier(node: FaultTopology.Node) {
    let rotation = FaultTopology.rotation(from: node)
    #expect(rotation[0] == node)
    #expect(rotation[1].supplier != node.supplier)
    #expect(Set(rotation) == Set(FaultTopology.nodes))
  }

  @Test func onlySingleFaultsRunAtEachSupplier() throws {
    #expect(try FaultOptions([]).cases.count == 116)
    let words = ["--faults", "mtu,gone-and-restart", "--suppliers", "b,C,B", "--systems", "etcd", "--runs", "2"]
    let round = ["mtu at B, etcd", "mtu at C, etcd", "gone-and-restart at A, etcd"]
    #expect(try FaultOptions(words).cases.map(\.description) == round + round)
  }

  @Test(arguments: [["--faults", "fire"], ["--systems", ""], ["--runs", "0"], ["--seconds"], ["--nodes", "3"]])
  func aWrongOptionIsNamed(words: [String]) {
    let error = #expect(throws: UsageError.self) { try FaultOptions(words) }
    #expect(error?.description.contains(words[0]) == true)
  }
}
