import Foundation
import JSON
import Testing

/// Tests the failure modes that need a broken network. Other failure modes are tested with the code that handles them.
///
/// Tasks send requests to `lab.ledger`, a server that counts them and can withhold its responses. Even-numbered
/// requests are repeatable (PUT), and odd-numbered ones are not (POST). The grace period (`--grace`) is how long a
/// coordinator or node waits for a lost peer to return before giving up on their shared tasks.
@Suite(
  "Failures of machines and their network", .serialized, .timeLimit(.minutes(5)),
  .enabled(if: Network.unavailableReason == nil, "\(Network.unavailableReason ?? "")"))
struct FailureTableTests {
  private static let threeNodes = [
    "n1": ["--capacity", "20"], "n2": ["--capacity", "20"], "n3": ["--capacity", "20"],
  ]

  /// Starts a cluster and a batch of 30 requests, spread over all three nodes, whose responses the server withholds.
  /// Passes the cluster and the batch's URL path to `body`.
  private func withBusyCluster(
    grace: [String: Int] = [:], _ body: @escaping @Sendable (Lab, String) async throws -> Void
  ) async throws {
    try await Lab.run(nodes: Self.threeNodes, grace: grace) { lab in
      lab.ledger.hold()
      let path = try await lab.submit(lab.requests(0..<30))
      try await lab.wait("30 requests") { lab.ledger.total == 30 }
      for node in ["n1", "n2", "n3"] { try #require(!lab.requested(0..<30, by: node).isEmpty) }
      try await body(lab, path)
    }
  }

  @Test("a suspect node keeps its shards but gets no new ones, and no task repeats if its link recovers in time")
  func suspect() async throws {
    try await withBusyCluster { lab, path in
      try lab.network.cut("n3")
      try await lab.wait(at: "c", for: ["n3": "suspect"])
      let others = try await lab.finalResults(of: try await lab.submit(lines(30, #"{"task":"echo"}"#)))
      #expect(others.isComplete(30) && others.areOK && !others.nodes.contains("n3"), "\(others.nodes)")
      try lab.network.reconnect("n3")
      try await lab.wait(at: "c", for: lab.allAlive)
      lab.ledger.release()
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(30) && results.areOK)
      #expect(lab.ledger.total == 30, "something ran twice: \(lab.ledger.callers.filter { $0.value.count > 1 })")
      for index in lab.requested(0..<30, by: "n3") { #expect(results.node(index) == "n3") }
    }
  }

  @Test("a node that is declared dead and returns within the grace period delivers its non-repeatable tasks' results")
  func returns() async throws {
    try await withBusyCluster { lab, path in
      let lost = lab.requested(0..<30, by: "n3")
      try lab.network.cut("n3")
      try await lab.wait("repeatable tasks run elsewhere") {
        lost.allSatisfy { $0 % 2 == 1 || lab.ledger.counts[$0] == 2 }
      }
      lab.ledger.release()
      try lab.network.reconnect("n3")
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(30) && results.areOK)
      for index in lost where index % 2 == 1 { #expect(results.node(index) == "n3" && lab.ledger.counts[index] == 1) }
    }
  }

  @Test("a node notices a silent coordinator, and cancels its tasks after the grace period")
  func silentCoordinator() async throws {
    try await withBusyCluster(grace: ["n3": 1]) { lab, _ in
      try lab.network.cut("c")
      try await lab.wait("the node cancels") { await lab.json("/status", at: "n3")?["running"]?.int == 0 }
      #expect(await lab.json("/status", at: "n1")?["running"]?.int ?? 0 > 0)
    }
  }

  @Test("a dead node's repeatable tasks rerun at once, and its other tasks end as unknown after the grace period")
  func dead() async throws {
    try await withBusyCluster(grace: ["c": 1]) { lab, path in
      let lost = lab.requested(0..<30, by: "n3")
      let repeatable = lost.filter { $0 % 2 == 0 }
      let others = lost.filter { $0 % 2 == 1 }
      try lab.network.cut("n3")
      try await lab.wait(at: "c", for: ["n3": "dead"])
      try await lab.wait("what may be repeated runs elsewhere") {
        repeatable.allSatisfy { lab.ledger.counts[$0] == 2 }
      }
      // A result becomes visible only once it is on disk.
      try await lab.wait("the others have their results") {
        (try? await lab.results(path))?.byIndex.count == others.count
      }
      let early = try await lab.results(path)
      #expect(Set(early.byIndex.keys) == Set(others) && others.allSatisfy { early.status($0) == "unknown" })
      // The disconnected node keeps running, so it finishes its tasks while it cannot report their results.
      lab.ledger.release()
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(30))
      for index in 0..<30 {
        #expect(results.status(index) == (others.contains(index) ? "unknown" : "ok"))
        #expect(results.node(index) != "n3" || others.contains(index))
        #expect(lab.ledger.counts[index] == (repeatable.contains(index) ? 2 : 1))
      }

      try lab.network.reconnect("n3")
      try await lab.wait(at: "c", for: lab.allAlive)
      lab.ledger.hold()
      let next = try await lab.submit(lab.requests(100..<160))
      try await lab.wait("the node gets work again") { !lab.requested(100..<160, by: "n3").isEmpty }
      lab.ledger.release()
      #expect(try await lab.finalResults(of: next).areOK)
      #expect(try await lab.results(path) == results)
    }
  }

  @Test(
    "a coordinator that restarts while a node is cut off loses no result and repeats no non-repeatable task")
  func coordinatorKilled() async throws {
    try await withBusyCluster { lab, path in
      try lab.network.cut("n3")
      try await lab.kill("c")
      try await lab.start("c")
      try await lab.wait(at: "c", for: ["n1": "alive", "n2": "alive"])
      try lab.network.reconnect("n3")
      try await lab.wait(at: "c", for: lab.allAlive)
      lab.ledger.release()
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(30) && results.areOK)
      for index in 0..<30 where index % 2 == 1 { #expect(lab.ledger.counts[index] == 1) }
      for node in ["n1", "n2"] {
        for index in lab.requested(0..<30, by: node) where index % 2 == 1 { #expect(results.node(index) == node) }
      }
    }
  }

  @Test("a coordinator that returns within its nodes' grace period resumes all shards, and no task runs twice")
  func outage() async throws {
    try await withBusyCluster { lab, path in
      try lab.network.cut("c")
      try await lab.kill("c")
      for node in ["n1", "n2", "n3"] { try await lab.wait(at: node, for: ["c": "dead"]) }
      try await lab.start("c")
      try lab.network.reconnect("c")
      try await lab.wait(at: "c", for: lab.allAlive)
      lab.ledger.release()
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(30) && results.areOK)
      #expect(lab.ledger.total == 30, "something ran twice: \(lab.ledger.callers.filter { $0.value.count > 1 })")
    }
  }

  @Test("each side of a partition keeps working with its own nodes, and the member lists merge when it heals")
  func partition() async throws {
    let nodes = Dictionary(uniqueKeysWithValues: ["n1", "n2", "n3", "n4"].map { ($0, ["--capacity", "40"]) })
    try await Lab.run(coordinators: ["c", "d"], nodes: nodes, grace: ["c": 1, "d": 1]) { lab in
      let sides = [("c", ["n1", "n2"], 0..<40), ("d", ["n3", "n4"], 100..<140)]
      lab.ledger.hold()
      var paths: [String] = []
      for (coordinator, _, numbers) in sides {
        paths.append(try await lab.submit(lab.requests(numbers), at: coordinator))
      }
      try await lab.wait("80 requests") { lab.ledger.total == 80 }
      try lab.network.split(["d", "n3", "n4"])
      for (coordinator, own, _) in sides {
        let isOwn = Set(own + [coordinator])
        let view = lab.members.map { ($0, isOwn.contains($0) ? "alive" : "dead") }
        try await lab.wait(at: coordinator, for: Dictionary(uniqueKeysWithValues: view))
        let batch = try await lab.submit(lines(20, #"{"task":"echo"}"#), at: coordinator)
        let results = try await lab.finalResults(of: batch, at: coordinator)
        #expect(results.isComplete(20) && results.areOK && results.nodes.isSubset(of: own), "\(results.nodes)")
      }
      lab.ledger.release()
      for ((coordinator, own, numbers), path) in zip(sides, paths) {
        let results = try await lab.finalResults(of: path, at: coordinator)
        let kept = own.flatMap { lab.requested(numbers, by: $0) }
        #expect(results.isComplete(40) && !kept.isEmpty)
        for (index, number) in numbers.enumerated() {
          let isLost = number % 2 == 1 && !kept.contains(number)
          #expect(
            results.status(index) == (isLost ? "unknown" : "ok"), "\(number): \(lab.ledger.callers[number] ?? [])")
          #expect(number % 2 == 0 || lab.ledger.counts[number] == 1)
        }
      }

      try lab.network.heal()
      for member in lab.members { try await lab.wait(at: member, for: lab.allAlive) }
      lab.ledger.hold()
      let next = try await lab.submit(lab.requests(200..<320))
      try await lab.wait("all nodes get work") { nodes.keys.allSatisfy { !lab.requested(200..<320, by: $0).isEmpty } }
      lab.ledger.release()
      #expect(try await lab.finalResults(of: next).areOK)
    }
  }

  @Test("a node that can send but not receive is declared dead, and its suspicions evict no healthy member")
  func deaf() async throws {
    try await withBusyCluster(grace: ["c": 1]) { lab, path in
      let lost = lab.requested(0..<30, by: "n3")
      try lab.network.blockInbound("n3")
      for member in ["c", "n1", "n2"] { try await lab.wait(at: member, for: ["n3": "dead"]) }
      // Meanwhile n3 suspects all other members, and they receive its suspect messages.
      try await lab.wait("it accuses the others") {
        let states = await lab.states(at: "n3")
        return ["c", "n1", "n2"].allSatisfy { states[$0] != "alive" }
      }
      lab.ledger.release()
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(30))
      for index in 0..<30 {
        let isLost = lost.contains(index)
        #expect(results.status(index) == (isLost && index % 2 == 1 ? "unknown" : "ok"))
        #expect(lab.ledger.counts[index] == (isLost && index % 2 == 0 ? 2 : 1))
      }
      try lab.network.unblockInbound(of: "n3")
      for member in lab.members { try await lab.wait(at: member, for: lab.allAlive) }
      #expect(try await lab.results(path) == results)
    }
  }

  @Test("a node that only the coordinator cannot reach stays alive, keeps its shards, and blocks no batch")
  func unreachable() async throws {
    try await withBusyCluster { lab, path in
      try lab.network.dropPackets(from: "c", to: "n3")
      // Shards sent to n3 do not arrive, so the scheduler treats their tasks as stragglers and runs them on the other
      // nodes.
      let others = try await lab.finalResults(of: try await lab.submit(lines(60, #"{"task":"echo"}"#)))
      #expect(others.isComplete(60) && others.areOK && !others.nodes.contains("n3"), "\(others.nodes)")
      for member in lab.members { try await lab.wait(at: member, for: lab.allAlive) }
      try lab.network.stopDroppingPackets(from: "c", to: "n3")
      lab.ledger.release()
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(30) && results.areOK)
      #expect(lab.ledger.total == 30, "something ran twice: \(lab.ledger.callers.filter { $0.value.count > 1 })")
      #expect(!lab.log(of: "c").contains("member_died"), "\(lab.log(of: "c"))")
    }
  }

  @Test("a batch keeps running when its client is disconnected, and the client resumes reading where it stopped")
  func submitter() async throws {
    try await Lab.run(nodes: ["n1": ["--capacity", "5"]], others: ["s"]) { lab in
      let tasks = lab.path("tasks.ndjson")
      let output = lab.path("out.ndjson")
      try Data(lab.requests(0..<20).utf8).write(to: URL(filePath: tasks))
      lab.ledger.hold()
      let environment = ["IGNAREO_COORDINATOR": lab.url(of: "c")]
      let host = lab.network["s"]
      let here = environment
      let submit = try Program(["submit", tasks, "--output", output], on: host, environment: here)
      try await lab.wait("5 requests") { lab.ledger.total == 5 }
      let id = try #require(await lab.json("/batches", at: "c")?["batches"]?.elements?.first?["id"]?.string)
      let reader = try Program(["results", id, "--follow"], on: host, environment: here)
      lab.ledger.respondToHeld()
      try await lab.wait("5 results") {
        reader.outputLines.count == 5 && (try? seqs(of: Results.lines(output))) == Array(1...5)
      }
      try lab.network.cut("s")
      // While both clients are disconnected, `reader` is killed and `submit` keeps waiting.
      reader.send(SIGKILL)
      try await reader.exitStatus()
      lab.ledger.release()
      #expect(try await lab.finalResults(of: "/batches/\(id)").isComplete(20))
      try lab.network.reconnect("s")
      #expect(try await submit.exitStatus() == 0, "\(submit.errors)")
      #expect(try seqs(of: Results.lines(output)) == Array(1...20))
      let remaining = try Program(["results", id, "--after", "5"], on: host, environment: here)
      #expect(try await remaining.exitStatus() == 0, "\(remaining.errors)")
      #expect(seqs(of: reader.outputLines) + seqs(of: remaining.outputLines) == Array(1...20))
      #expect(lab.ledger.total == 20)
    }
  }

  @Test("a batch reports the missing task type while the only node with that type is cut off, and runs on its return")
  func taskType() async throws {
    let worker = #"special=sed -u 's/"args":.*/"value":1}/'"#
    try await Lab.run(nodes: ["n1": [], "n2": ["--worker", worker]]) { lab in
      try lab.network.cut("n2")
      try await lab.wait(at: "c", for: ["n2": "dead"])
      let path = try await lab.submit(lines(5, #"{"task":"special"}"#))
      try await lab.wait("it says that it waits") {
        let batch = await lab.json(path, at: "c")
        return batch?["waiting_for"]?.string == "task_type"
          && batch?["missing_task_types"]?.elements?.compactMap(\.string) == ["special"]
      }
      #expect(try await lab.finalResults(of: try await lab.submit(lines(5, #"{"task":"echo"}"#))).nodes == ["n1"])
      try lab.network.reconnect("n2")
      let results = try await lab.finalResults(of: path)
      #expect(results.isComplete(5) && results.areOK && results.nodes == ["n2"])
    }
  }

  private func seqs(of lines: [String]) -> [Int] { lines.compactMap { (try? JSONValue.parse($0))?["seq"]?.int } }
}

extension Results {
  fileprivate static func lines(_ path: String) throws -> [String] {
    try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").map(String.init)
  }
}
