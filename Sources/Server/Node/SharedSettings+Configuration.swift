import QuartetBase
import QuartetTopology
import QuartetWire

extension SharedSettings {
  /// Collects the settings that SETTINGS.md asks to be the same on all nodes.
  init(_ configuration: NodeConfiguration, defaultHistory: Interval? = nil) {
    let raft: NodeConfiguration.Raft = configuration.raft
    func text(_ time: Interval) -> String { SettingsValue.duration(time).description }
    self.init(
      history: configuration.history ?? defaultHistory,
      others: [
        Setting("service.etcd-keyspace", configuration.service.etcdKeyspace?.description ?? "off"),
        Setting("raft.heartbeat", text(raft.heartbeat)),
        Setting("raft.election-min", text(raft.electionMin)),
        Setting("raft.election-max", text(raft.electionMax)),
        Setting("raft.max-drift", text(raft.maxDrift)),
        Setting("raft.reads-confirmed-by", raft.trustsClock ? "lease" : "majority"),
        Setting("raft.leader-preference", raft.leadersByNation ? "nation" : "none"),
        Setting("raft.system-leader", raft.systemLeader?.description ?? "off"),
        Setting("raft.leader-patience", text(raft.leaderPatience)),
      ])
  }
}
