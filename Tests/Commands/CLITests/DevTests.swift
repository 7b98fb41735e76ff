import QuartetBase
import Glibc
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import Testing
import QuartetTopology

@testable import QuartetCLI
@testable import QuartetOperating

@Suite struct DevTests {
  private func plan(_ words: String...) throws -> DevPlan {
    guard case .run(let command) = try ArgumentParser(root: CommandTree.root).parse(["dev"] + words) else {
      throw NotHere()
    }
    return try DevPlan(Invocation(command: command, console: Recorder().console, engine: .withoutNode))
  }

  @Test("Five nodes of three suppliers, or seven of four, with ports ten apart")
  func topologies() throws {
    let five = try plan("--data", "/d", "--base-port", "9000").topology.cluster
    #expect(five.nodes.map(\.id.name) == ["england-1", "england-2", "scotland-1", "wales-1", "northern-ireland-1"])
    #expect(five.nodes.map(\.supplier.name) == ["A", "A", "B", "B", "C"])
    #expect(five.nodes[2].clientAddress == "127.0.0.1:9020")
    #expect(five.nodes[2].peerAddress == "127.0.0.1:9021")
    #expect(five.nodes[2].httpAddress == "127.0.0.1:9022")
    let seven = try plan("--nodes", "7").topology.cluster
    #expect(seven.nodes.map(\.supplier.name) == ["A", "B", "A", "C", "B", "D", "C"])
    #expect(seven.electorate.shortfalls(of: SurvivalGoal(.supplier, thenOneNodeMore: true)).isEmpty)
  }

  @Test("A topology file's own addresses and directory hold unless options say otherwise")
  func givenTopology() throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/a.topology"
    let text = """
      data = "/srv/q"
      [[node]]
      name = "wales-1"
      nation = "wales"
      supplier = "B"
      labels = "building=x"
      client = "127.0.0.1:1"
      peer = "127.0.0.1:2"
      http = "127.0.0.1:3"
      """
    try LocalFiles.replace(path, with: Array(text.utf8))
    let given = try plan("--topology", path)
    #expect(given.layout.directory == "/srv/q")
    #expect(given.topology.cluster.nodes.map(\.httpAddress) == ["127.0.0.1:3"])
    #expect(given.topology.cluster.nodes.first?.label("building") == "x")
    let moved = try plan("--topology", path, "--data", directory.path, "--base-port", "8000")
    #expect(moved.layout.directory == directory.path)
    #expect(moved.topology.cluster.nodes.map(\.httpAddress) == ["127.0.0.1:8002"])
    #expect(throws: CommandFailure.self) { try plan("--topology", path, "--nodes", "5") }
  }

  @Test("The keyspace of a plain /v3 reaches each node's settings, from the option or from a topology file")
  func etcdKeyspace() throws {
    func keyspaces(_ plan: DevPlan) throws -> Set<Nation?> {
      let settings = plan.topology.cluster.nodes.compactMap { plan.topology.nodeSettings(of: $0.id) }
      return Set(try settings.map { try NodeConfiguration(parsing: $0).service.etcdKeyspace })
    }
    #expect(try keyspaces(plan()) == [nil])
    #expect(try keyspaces(plan("--etcd-keyspace", "wales")) == [.wales])
    #expect(throws: (any Error).self) { try plan("--etcd-keyspace", "system") }
    let directory = try TemporaryDirectory()
    let path = directory.path + "/a.topology"
    let text = DevPlan.text(try plan().topology.cluster, data: "/d", basePort: 9_000, etcdKeyspace: "scotland")
    try LocalFiles.replace(path, with: Array(text.utf8))
    #expect(try keyspaces(plan("--topology", path)) == [.scotland])
    #expect(try keyspaces(plan("--topology", path, "--etcd-keyspace", "wales")) == [.wales])
  }

  @Test("Each node's settings file can be read as a node reads it")
  func settings() throws {
    let plan = try plan("--data", "/d")
    for node in plan.topology.cluster.nodes {
      let text = try #require(plan.topology.nodeSettings(of: node.id))
      #expect(text.hasPrefix(DevLayout.mark))
      let configuration = try NodeConfiguration(parsing: text)
      #expect(configuration.dataDirectory == plan.layout.data(node.id.name))
      #expect(configuration.peers.count == 4)
    }
  }

  @Test("--fresh removes what dev made and nothing else")
  func fresh() throws {
    let directory = try TemporaryDirectory()
    let layout = DevLayout(directory: directory.path)
    func put(_ path: String, _ text: String) throws { try LocalFiles.replace(path, with: Array(text.utf8)) }
    try put(layout.settings("wales-1"), DevLayout.mark + "wales-1, made from a topology file.\n")
    try put(layout.log("wales-1"), "log")
    try LocalFiles.makeDirectory(layout.data("wales-1"))
    try put(layout.data("wales-1") + "/raft.db", "data")
    try put(layout.clusterFile, "{}")
    try put(layout.settings("england-1"), "name = \"england-1\"\n")
    try LocalFiles.makeDirectory(layout.data("england-1"))
    try put(directory.path + "/notes.txt", "mine")
    #expect(try layout.removeAll() == ["wales-1"])
    #expect(try LocalFiles.names(in: directory.path) == ["england-1", "england-1.conf", "notes.txt"])
  }

  @Test("The page names every node, tells where things are and gives the tour")
  func page() throws {
    let layout = DevLayout(directory: "/somewhere/.quartet")
    var file = ClusterFile(try plan("--data", layout.directory).topology.cluster)
    for position in file.nodes.indices { file.nodes[position].pid = Int32(1_000 + position) }
    file.nodes[3].pid = 0
    let summary = DevStartup.Summary(encounters: 63, wanted: 1_000, keyspaces: ["england"], took: .milliseconds(2_300))
    try expectGolden(DevCommands.page(summary, file, layout, program: "/my programs/quartet", indexKeys: nil), "dev.txt")
    let withKeys = DevCommands.page(summary, file, layout, program: "quartet", indexKeys: "/keys.json")
    #expect(withKeys.contains("export QUARTET_INDEX_KEYS=/keys.json\n") && !withKeys.contains("PATH"))

    file.nodes[3].pid = 1_003
    for position in file.nodes.indices { file.nodes[position].serve = file.nodes[position].supplier }
    let withServers = DevCommands.page(summary, file, layout, program: "quartet", indexKeys: nil)
    #expect(withServers.contains("kill --supplier A") && withServers.contains("The cluster page: http://B/cluster"))
  }

  @Test("The README shows the tour, which kills no supplier that the cluster needs")
  func tour() throws {
    var file = ClusterFile(try plan().topology.cluster)
    for position in file.nodes.indices { file.nodes[position].pid = 1 }
    func tour() -> String { DevTour(cluster: file, encounters: 1_000, program: "quartet").lines.page }
    #expect(try LocalFiles.text(of: ProjectFiles.root + "/README.md").contains(tour() + "```"))
    file.nodes[3].pid = 0
    #expect(tour().contains("dev kill --supplier B"))
    file.nodes[0].pid = 0
    #expect(!tour().contains("dev kill"))
    #expect(DevTour.quoted("it's $HOME") == #"'it'\''s $HOME'"#)
  }

  @Test("Another shell's request reaches the one who listens, in a directory of any length, and is answered")
  func socket() throws {
    let directory = try TemporaryDirectory()
    let deep = directory.path + "/" + Array(repeating: "a-long-name-of-a-directory", count: 6).joined(separator: "/")
    try LocalFiles.makeDirectory(deep)
    let path = DevLayout(directory: deep).socket
    #expect(DevSocket.ask(.stop, at: path, seconds: 1) == nil)
    let listener = try DevSocket.listen(path)
    defer { close(listener) }
    let answer: @Sendable () -> Void = {
      for _ in 0..<2 {
        guard let (connection, request) = DevSocket.accept(listener) else { continue }
        DevSocket.answer(connection, request == .stop ? .failed("not now") : .done(pid: 42))
      }
    }
    try withThreads([answer]) {
      #expect(DevSocket.ask(.restart(node: "wales-1"), at: path, seconds: 5) == .done(pid: 42))
      #expect(DevSocket.ask(.stop, at: path, seconds: 5) == .failed("not now"))
    }
  }
}
