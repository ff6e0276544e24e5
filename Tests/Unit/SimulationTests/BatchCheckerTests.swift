import Simulation
import Testing

/// Each test injects a bug that one checker (an invariant check of the simulation) must detect. Without these tests, a
/// checker that never fails would go unnoticed. Each title names the checker, and then the bug.
@Suite("the batch simulation's checkers detect injected bugs", .serialized)
struct BatchCheckerTests {
  @Test("results: every tenth result is stored twice")
  func results() throws { try expect("results", .storesTwice, in: "calm") }

  @Test("repeats: non-repeatable tasks are sent before the journal records the send, and the power fails")
  func repeats() throws {
    // The partition keeps the coordinator from asking the nodes which shards they have until much later.
    let cut = (0...3).map { "at 1.15s partition \($0)\nat 30s heal \($0)\n" }.joined()
    let text = "sync 80ms 120ms\nat 1s submit 60\n\(cut)at 1.15s power\nat 1.3s start\nuntil 40s"
    try expect("repeats", .sendsAtOnce) { _ in try BatchScenario(name: "slow disk", text: text) }
  }

  @Test("readers: results are shown before they are durable, and the power fails")
  func readers() throws { try expect("readers", .showsAtOnce, in: "power") }

  @Test("readers: results that a killed coordinator left in the page cache are shown, and the power fails")
  func readersOfTheCache() throws { try expect("readers", .trustsTheCache, in: "power", seeds: 1...60) }

  @Test("sums: a task of each batch does not reach the scheduler")
  func sums() throws { try expect("sums", .losesTask, in: "calm") }

  @Test("sums: tasks that are added to an open batch do not reach the scheduler")
  func sumsOfOpenBatches() throws { try expect("sums", .losesAddition, in: "calm") }

  @Test("liveness: the scheduler keeps waiting for more additions of a commit")
  func livenessOfGroups() throws { try expect("liveness", .neverEndsGroup, in: "producers") }

  @Test("growth: child tasks are lost, or added twice", arguments: [PlantedBatchFault.losesChildren, .addsTwice])
  func growth(_ fault: PlantedBatchFault) throws { try expect("growth", fault, in: "crawl") }

  @Test("attempts: a restarted coordinator counts a failed attempt again that its journal already has")
  func attempts() throws { try expect("attempts", .countsAttemptTwice, in: "coordinator") }

  @Test("retry-after: a restarted coordinator forgets the Retry-After pauses of batches that have ended")
  func retryAfters() throws {
    let small = (10..<60).map { "at 0.\($0)s submit 3\n" }.joined()
    let text = "\(small)at 1s kill\nat 1.1s start\nat 1.2s submit 60\nat 1.3s submit 60\nuntil 9s"
    try expect("retry-after", .forgetsRetryAfter, seeds: 1...200) { _ in try BatchScenario(name: "many", text: text) }
  }

  @Test("retry-after: a node starts tasks during a Retry-After pause that it has received")
  func retryAftersAtNodes() throws {
    let text = "at 0.1s submit 900\nat 0.1s submit 900\nuntil 60s"
    try expect("retry-after", .ignoresRetryAfter, nodes: 1) { _ in try BatchScenario(name: "long", text: text) }
  }

  @Test(
    "arrivals: redirects or delayed requests bypass the rate limiter, or a lease moves without its usage",
    arguments: [PlantedBatchFault.ignoresRedirects, .startsUnchecked, .forgetsHandovers])
  func arrivals(_ fault: PlantedBatchFault) throws { try expect("arrivals", fault, in: "limits") }

  @Test("arrivals: the lease on a concurrency limit moves without the count of slots in use")
  func concurrentArrivals() throws {
    let text = "at 0.1s fetch 200 2\nuntil 5s"
    try expect("arrivals", .forgetsHandovers) { _ in try BatchScenario(name: "two at once", text: text) }
  }

  @Test("arrivals: a restarted coordinator grants a lease before its holder has reported it")
  func adoption() throws { try expect("arrivals", .adoptsOneNode, in: "limits") }

  @Test("liveness: the scheduler is not notified when a shard's request fails")
  func liveness() throws { try expect("liveness", .dropsRequestFailures, in: "network") }

  @Test("idleness: the scheduler is woken repeatedly for no reason")
  func idleness() throws { try expect("idleness", .wakesSpuriously, in: "calm") }

  @Test("quarantine: the death of a node's process is reported as an ordinary request failure")
  func quarantine() throws { try expect("quarantine", .forgivesDeaths, in: "poison", nodes: 1, seeds: 1...30) }

  @Test("fairness: nodes prefer one coordinator, and hide the other coordinators from it")
  func fairness() throws {
    let text = "coordinators 2\nat 0s slow 0\nat 0.1s submit 900\nat 0.2s submit 60\nat 0.3s submit 60\nuntil 100s"
    try expect("fairness", .favorsFirstCoordinator, nodes: 1) { _ in try BatchScenario(name: "crowd", text: text) }
  }

  @Test("losses: a draining node reports that tasks it never started may have had side effects")
  func losses() throws {
    let text = "at 0s slow 0\nat 0.1s submit 300\nat 0.2s submit 300\nat 0.4s drain 0\nat 9s restart 0\nuntil 12s"
    try expect("losses", .drainsInDoubt, nodes: 1) { _ in try BatchScenario(name: "replaced node", text: text) }
  }

  @Test("grace: the coordinator gives up a node's tasks as soon as gossip declares it dead")
  func grace() throws { try expect("grace", .trustsGossip, in: "outages", nodes: 1) }

  @Test("grace: nodes forget their results while the coordinator reboots")
  func retention() throws { try expect("grace", .forgetsResults, in: "reboot", nodes: 1) }

  @Test(
    "grace: a node kills tasks although its coordinator's process is gone, or runs them after they are unknown",
    arguments: [PlantedBatchFault.neverExtends, .extendsInSilence])
  func extensions(_ fault: PlantedBatchFault) throws { try expect("grace", fault, in: "long-outages") }

  @Test("grace: a node does not prove that a shard never reached it")
  func undelivered() throws {
    let text = "sync 20ms 60ms\nat 0.1s submit 200\nat 0.5s kill\nat 0.6s start\nat 1.2s kill\nat 1.3s start\nuntil 9s"
    try expect("grace", .provesNothing) { _ in try BatchScenario(name: "unsent", text: text) }
  }

  @Test("repeats: a restarted node claims that it never accepted a shard that its previous process ran")
  func falseProof() throws {
    let text = "at 0.1s submit 200\nat 0.5s kill\nat 0.6s crash 0\nat 0.7s restart 0\nat 1s start\nuntil 9s"
    try expect("repeats", .reusesHistoryID, nodes: 1) { _ in try BatchScenario(name: "both restart", text: text) }
  }

  @Test("`wishes`: the scheduler does not receive the node tags that tasks require")
  func tagConstraints() throws { try expect("wishes", .ignoresConstraints, in: "calm", nodes: 5) }

  @Test("takeovers: nodes identify a coordinator by a name that changes at a restart")
  func takeovers() throws {
    let text = "renamed 100%\nat 0.1s submit 200\nat 0.2s submit 200\nat 0.5s kill\nat 0.6s start\nuntil 9s"
    try expect("takeovers", .identifiesByName) { _ in try BatchScenario(name: "new container", text: text) }
  }

  @Test("pools: a restarted coordinator does not recover which pool items running batches took")
  func pools() throws { try expect("pools", .forgetsTakes, in: "pools") }

  @Test("ejection: a broken node is never ejected")
  func ejection() throws { try expect("ejection", .neverEjects, in: "broken-node", nodes: 3, seeds: 1...3) }

  @Test(
    "suspension: a failing worker keeps its share of tasks, or a host's tasks return to a node where they hang",
    arguments: [
      "at 3s fail a\nat 3s work 24 0.1s\nat 5s work 24 0.1s\nuntil 9s",
      "at 3s hang a\nat 3s post 32 8/s\nat 68s post 24 8/s\nuntil 73s",
    ])
  func suspension(_ text: String) throws {
    try expect("suspension", .neverSuspends, nodes: 3, seeds: 1...5) { _ in try BatchScenario(name: "one", text: text)
    }
  }

  @Test("suspension: a broken node is never suspended in the built-in broken-node scenario")
  func suspensionInScenario() throws {
    try expect("suspension", .neverSuspends, in: "broken-node", nodes: 3)
  }

  @Test(
    "defects: retries return to a node whose requests hang, or one full download store stops a batch",
    arguments: [PlantedBatchFault.hidesHangs, .namesNoStore])
  func defects(_ fault: PlantedBatchFault) throws {
    try expect("defects", fault, in: "broken-node", nodes: 3, seeds: 1...3)
  }

  @Test("repeats: the coordinator trusts gossip about failures from nodes that cannot reach each other")
  func accusations() throws { try expect("repeats", .obeysAccusations, in: "star", seeds: 1...3) }

  @Test("pauses: the scheduler is not notified when a batch is paused")
  func pauses() throws {
    let text = "at 0.1s submit 900\nat 0.15s pause 0\nat 5s resume 0\nuntil 9s"
    try expect("pauses", .ignoresPauses, nodes: 1) { _ in try BatchScenario(name: "pause", text: text) }
  }

  /// Expects `checker` to fail for some seed. A failing run must pass without `fault`, which shows that the injected
  /// bug caused the failure.
  private func expect(
    _ checker: String, _ fault: PlantedBatchFault, in name: String, nodes: Int = 4, seeds: ClosedRange<UInt64> = 1...20
  ) throws {
    try expect(checker, fault, nodes: nodes, seeds: seeds) { try #require(BatchScenario.named(name, seed: $0)) }
  }

  private func expect(
    _ checker: String, _ fault: PlantedBatchFault, nodes: Int = 4, seeds: ClosedRange<UInt64> = 1...20,
    in scenario: (UInt64) throws -> BatchScenario
  ) throws {
    var found: Set<String> = []
    for seed in seeds where !found.contains(checker) {
      let scenario = try scenario(seed)
      let report = BatchSimulation.run(seed: seed, nodes: nodes, scenario: scenario, fault: fault)
      found.formUnion(report.failures.map(\.checker))
      guard !report.passed else { continue }
      #expect(BatchSimulation.run(seed: seed, nodes: nodes, scenario: scenario).passed)
    }
    #expect(found.contains(checker), "found: \(found.sorted())")
  }
}
