/// Refuses combinations of options that cannot be carried out, before anything is started.
extension RunOptions {
  /// The highest rate allowed, in operations a second. An open-loop run queues every scheduled operation in memory, and
  /// a single thread must keep up with the schedule.
  static let rateMax: Double = 2_000_000

  func check(for command: BenchCommand, given: Set<String>) throws(UsageError) {
    if command == .capacity { try checkCapacity(given: given) }
    if transport == .thin { try checkThinGenerator(for: command) }
    try checkWorkload()
    if command != .clean { try checkCluster(given: given) }
    if command != .report { try checkFault() }
    if command == .failover { try checkFailover() }
    if command == .strain { try checkStrain() }
    if command == .versus { try checkVersus() }
  }

  private func checkCapacity(given: Set<String>) throws(UsageError) {
    if workload == "calls" {
      throw UsageError("'capacity' cannot vary the rate of the workload 'calls': use winter-weekend with --fhir URL")
    }
    if given.contains("--scale"), !isWinter {
      throw UsageError("--scale applies only to the workload winter-weekend: use --rate")
    }
    let firstStep = rate ?? scale
    if let upTo, upTo < firstStep {
      throw UsageError("--up-to is below the first step: lower \(isWinter ? "--scale" : "--rate") too")
    }
  }

  private func checkThinGenerator(for command: BenchCommand) throws(UsageError) {
    let isPlainLoad: Bool = workload == "put" && rate == nil && history == nil && connections == nil
    guard command == .run || command == .versus, isPlainLoad, target == .quartet, !usesTLS, !usesRunningCluster else {
      throw UsageError(
        "--protocol thin sends puts to a new Quartet cluster, in 'run' and 'versus'. It does not support "
          + "--workload, --rate, --history, --connections, --target, --tls or --cluster")
    }
  }

  private func checkWorkload() throws(UsageError) {
    if workload == "calls", target != .quartet || transport != .native || rate != nil || history != nil {
      throw UsageError(
        "the workload 'calls' does not support --target, --protocol, --fhir, --rate or --history")
    }
    if isWinter, rate != nil {
      throw UsageError("winter-weekend does not support --rate: use --scale, or another --workload")
    }
    if isWinter, target != .quartet { throw UsageError("winter-weekend runs only on Quartet: remove --target") }
    if isWinter, transport == .http {
      throw UsageError("winter-weekend runs through the client library or FHIR: remove --protocol http")
    }
    if !isWinter, surge > 1 || hasHotSpots || backlog > 0 {
      throw UsageError("--surge, --hot and --backlog need --workload winter-weekend")
    }
    if transport == .fhir, !isWinter || history != nil || hasHotSpots || backlog > 0 {
      throw UsageError("FHIR needs --workload winter-weekend, and does not support --history, --hot or --backlog")
    }
    if transport == .http, target != .quartet {
      throw UsageError("--protocol applies only to Quartet: \(target.rawValue) always uses its own protocol")
    }
    if let offeredRate, offeredRate * surge > Self.rateMax {
      throw UsageError("the load must not exceed \(grouped(Self.rateMax)) operations a second")
    }
  }

  private func checkCluster(given: Set<String>) throws(UsageError) {
    guard [3, 5, 7].contains(nodes) else { throw UsageError("--nodes must be 3, 5 or 7") }
    if usesRunningCluster, target != .quartet { throw UsageError("--cluster works only with Quartet: remove --target") }
    if usesRunningCluster, encrypts || usesRoles {
      throw UsageError("--encrypt and --roles apply only to a new cluster: omit them when testing a running one")
    }
    let credentials: Set<String> = ["--tls-certificate", "--tls-key", "--tls-root", "--index-keys", "--token-file"]
    if !usesRunningCluster, let option = given.intersection(credentials).min() {
      throw UsageError("\(option) applies only to a running cluster: add --cluster FILE")
    }
    if transport != .fhir, !fhirServers.isEmpty {
      throw UsageError("--fhir cannot be combined with another --protocol")
    }
    if transport != .fhir, let option = given.intersection(["--token-file", "--fhir-ca"]).min() {
      throw UsageError("\(option) applies only to FHIR: add --fhir URL")
    }
    if encrypts, !isClinical { throw UsageError("--encrypt needs --workload calls or --protocol fhir") }
    if usesRoles, target != .quartet { throw UsageError("--roles works only with Quartet: remove --target") }
    if target == .postgres, usesTLS || history != nil || kill != nil {
      throw UsageError("the PostgreSQL benchmark does not support --tls, --history or --kill")
    }
  }

  private func checkFault() throws(UsageError) {
    if faultCommand?.isEmpty == true { throw UsageError("--fault-command is empty") }
    if faultCommand != nil, kill != nil || target != .quartet {
      throw UsageError("--fault-command works only with Quartet, and cannot be combined with --kill")
    }
    if !hasFault, faultAt != nil || chart != nil {
      throw UsageError("--fault-at and --chart need --kill or --fault-command")
    }
    if let faultAt, faultAt >= seconds { throw UsageError("--fault-at must be less than --seconds") }
    if target == .etcd, kill == .nation { throw UsageError("etcd has no nations: use --kill leader, node or supplier") }
  }

  private func checkVersus() throws(UsageError) {
    guard history == nil, cluster == nil else {
      throw UsageError("'versus' starts its own clusters, and does not support --history or --cluster")
    }
    guard Workload(workload) != nil else {
      throw UsageError("'versus' supports only these workloads: \(Workload.names.joined(separator: ", "))")
    }
    var peer: RunOptions = self
    peer.target = words == ["etcd"] ? .etcd : .postgres
    peer.usesRoles = false
    try peer.checkCluster(given: [])
    try peer.checkFault()
  }

  private func checkFailover() throws(UsageError) {
    guard target != .postgres else {
      throw UsageError("PostgreSQL has no built-in failover: use --target quartet or etcd")
    }
    guard workload == "put", keyspaces == 1, transport == .native, kill == nil, cluster == nil, report == nil else {
      throw UsageError(
        "'failover' uses its own cluster, workload and faults, so it does not support "
          + "--workload, --keyspaces, --protocol http, --kill, --cluster or --report")
    }
    if target == .etcd, let transfers, transfers > 0 { throw UsageError("--transfers works only with Quartet") }
    guard kills > 0 || transfers != 0 else { throw UsageError("--kills or --transfers must be greater than 0") }
  }

  private func checkStrain() throws(UsageError) {
    let strain: Strain? = Strain(rawValue: words[0])
    guard target == .quartet, transport == .native, kill == nil, cluster == nil, history == nil, rate == nil,
      workload != "winter-weekend"
    else {
      throw UsageError(
        "'strain' starts its own cluster and injects its own faults, so it does not support "
          + "--target, --protocol http, --kill, --cluster, --history, --rate or winter-weekend")
    }
    guard !usesTLS else { throw UsageError("'strain' uses TLS only in the scenarios that need it: remove --tls") }
    guard workload != "calls" || [.largeStore, .upkeep, .archive, .archiveGrowth].contains(strain) else {
      throw UsageError("only the scenarios large-store, upkeep, archive and archive-growth support --workload calls")
    }
    guard strain != .archiveGrowth || rounds >= 4 else { throw UsageError("archive-growth needs --rounds 4 or more") }
  }
}
