import Clockwork
import Gossip
import JSON
import Loop
import Messages
import Swim
import Testing

@testable import Coordinator

@Suite("The dashboard's stream of a large cluster", .timeLimit(.minutes(2))) struct DashboardSizeTests {
  /// A thousand nodes whose loads differ for each value of `round`.
  private static func cluster(round: Int) -> NodesReport {
    let names = (0..<1_000).map { "node-\($0).rack-\($0 / 40).example" }
    let members = names.enumerated().map { index, name in
      ClusterMember(
        name: name, gossip: SocketAddress(ip: "10.0.0.1", port: 7946)!, state: index == 7 ? .dead : .alive,
        incarnation: 1, since: Timestamp(milliseconds: 0), meta: MemberMeta(role: .node, http: nil))
    }
    let loads = names.enumerated().map { index, name in
      var load = MemberLoad(
        capacity: 100, running: (index + round) % 100, ratePerSecond: Double(1_000 + index + round),
        loopLagMilliseconds: Double(round % 7))
      load.resources = MemberResources(
        cpu: 1.25, cpuLimit: 8, memoryBytes: 2 << 30, memoryLimitBytes: 16 << 30,
        stores: [.init(name: "files", freeBytes: index == 900 && round > 0 ? 0 : 4 << 40, totalBytes: 8 << 40)])
      return (name, load)
    }
    return NodesReport(members: members, loads: Dictionary(uniqueKeysWithValues: loads))
  }

  @Test("with 1,000 nodes, the first frame is at most 100 KB, later ones at most 8 KB, and every node is updated")
  func thousand() async throws {
    try await TestCoordinator.run { coordinator in
      let service = coordinator.service
      var frame = DashboardFrame(
        dispatcher: service.dispatcher, registry: service.registry, retention: service.retention,
        queues: service.queues, journal: service.journal, keeper: service.keeper, fencing: service.fencing)
      frame.update(Self.cluster(round: 0), problems: DashboardFrame.Problems(), at: service.loop.now)
      let first = frame.fullState
      #expect(first.count < 100_000)
      #expect(try JSONValue.parse(first)["nodes"]?.elements?.count == 1_000)
      frame.markAllSent()
      var updatedNodes: Set<Int> = []
      for round in 1...6 {
        frame.update(Self.cluster(round: round), problems: DashboardFrame.Problems(), at: service.loop.now)
        let changes = frame.takeChanges()
        #expect(changes.count <= 8 << 10)
        let first = try JSONValue.parse(changes)["usage"]?.elements?.first?.elements?.prefix(2).map(\.int)
        if round == 1 { #expect(first == [900, 1], "a new problem comes before new figures") }
        updatedNodes.formUnion(
          try JSONValue.parse(changes)["nodes"]?.elements?.compactMap { $0.elements?.first?.int } ?? [])
      }
      #expect(updatedNodes.count == 1_000 - 1, "the dead one stays as it was")
      var usage: [Int] = []
      for round in 7...16 {
        frame.update(Self.cluster(round: round), problems: DashboardFrame.Problems(), at: service.loop.now)
        usage +=
          try JSONValue.parse(frame.takeChanges())["usage"]?.elements?.compactMap { $0.elements?.first?.int } ?? []
      }
      #expect(Set(usage).count == 1_000 - 1)
    }
  }
}
