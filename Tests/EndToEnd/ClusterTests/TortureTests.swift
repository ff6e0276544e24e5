import Clockwork
import Foundation
import JSON
import Loop
import Testing

@Suite("Kill -9 at random moments", .serialized, .timeLimit(.minutes(5))) struct TortureTests {
  static let rounds = 20
  static let tasks = 6_000

  @Test("twenty kills of the coordinator and nodes lose no result and repeat no non-repeatable task")
  func kills() async throws {
    let seed = UInt64.random(in: 1...UInt64.max)
    try await Ledger.open(delay: .milliseconds(30)) { ledger in
      try await RestartableCluster.run(on: ledger.loop, nodes: 3, nodeFlags: ["--capacity", "40"]) { crew in
        var random = SplitMix64(seed: seed)
        let url = ledger.url
        let path = try await crew.submit(
          (0..<Self.tasks).map { index in
            // PUT is idempotent and may be repeated (RFC 9110, section 9.2.2). POST must not be repeated.
            let method = index % 2 == 0 ? "PUT" : "POST"
            return #"{"task":"http","args":{"url":"\#(url)/\#(index)","method":"\#(method)","want":["status"]}}"# + "\n"
          }.joined())
        var seen = ObservedResults()
        var kills = (coordinator: 0, nodes: 0)
        for _ in 0..<Self.rounds {
          try await ledger.loop.sleep(for: .milliseconds(Int.random(in: 50...600, using: &random)))
          await seen.read(crew, path)
          let victim =
            Bool.random(using: &random) ? RestartableCluster.coordinator : Int.random(in: 1...3, using: &random)
          try await crew.kill(victim)
          if victim == RestartableCluster.coordinator { kills.coordinator += 1 } else { kills.nodes += 1 }
          try await ledger.loop.sleep(for: .milliseconds(Int.random(in: 0...400, using: &random)))
          try await crew.restart(victim)
        }
        var last: JSONValue?
        let isDone = try await Program.wait {
          last = await crew.json(path)
          return last?["state"]?.string == "done"
        }
        try #require(isDone, "seed \(seed): the batch does not end: \(last?.text ?? "no answer")")
        await seen.read(crew, path)
        let counts = ledger.counts
        let effects = ledger.total
        // The scheduler quarantines (gives up on) a task that seems to crash nodes. It suspects a task after two node
        // deaths, and each quarantined task takes one more death.
        let verdict = Verdict(seen.results, counts, maxQuarantined: max(0, kills.nodes - 2))
        print(
          "torture: seed \(seed), \(kills.coordinator) kills of the coordinator, \(kills.nodes) of nodes; "
            + "\(Self.tasks) tasks, \(effects) effects, \(verdict)")
        #expect(seen.changed.isEmpty, "seed \(seed): what a reader saw is not there any more: \(seen.changed)")
        #expect(verdict.problems.isEmpty, "seed \(seed): \(verdict.problems.prefix(10))")
        #expect(last?["total"]?.int == Self.tasks)
      }
    }
  }

  /// The result lines that a client has read so far, keyed by sequence number (`seq`).
  struct ObservedResults {
    private(set) var results: [Int: String] = [:]
    /// The sequence numbers of results that later changed or disappeared.
    private(set) var changed: [Int] = []

    /// Reads all results again, and adds to `changed` every earlier result that is missing or different.
    mutating func read(_ crew: RestartableCluster, _ path: String) async {
      guard let bytes = await crew.fetch("\(path)/results") else { return }
      var lines: [Int: String] = [:]
      for line in bytes.split(separator: 0x0a) {
        let text = String(decoding: line, as: UTF8.self)
        if let seq = (try? JSONValue.parse(text))?["seq"]?.int { lines[seq] = text }
      }
      changed += results.filter { lines[$0.key] != $0.value }.map(\.key)
      results.merge(lines) { old, _ in old }
    }
  }

  /// Checks each task's result against its effects, which are the requests that the server received from that task.
  struct Verdict: CustomStringConvertible {
    private(set) var problems: [String] = []
    private var byStatus: [String: Int] = [:]
    /// The number of repeatable tasks whose request arrived more than once.
    private var repeatedCount = 0
    /// The number of tasks that the scheduler quarantined.
    private var quarantinedCount = 0

    init(_ results: [Int: String], _ effects: [Int: Int], maxQuarantined: Int) {
      var ended: Set<Int> = []
      for (_, text) in results {
        guard let result = try? JSONValue.parse(text), let index = result["index"]?.int else { continue }
        if !ended.insert(index).inserted { problems.append("task \(index) has two results") }
        let status = result["status"]?.string ?? "none"
        byStatus[status, default: 0] += 1
        let count = effects[index] ?? 0
        let isRepeatable = index % 2 == 0
        if isRepeatable {
          if count > 1 { repeatedCount += 1 }
          // A task that was running on three nodes when they died may have caused the crashes, so the scheduler
          // quarantines it. On a busy machine, a request occasionally lasts long enough for this to happen.
          if status == "error", text.contains(#""code":"rejected""#), text.contains("nodes went down while it ran") {
            quarantinedCount += 1
            if quarantinedCount > maxQuarantined { problems.append("PUT \(index): one too many, \(text)") }
          } else if status != "ok" || count == 0 {
            problems.append("PUT \(index): \(count) effects, \(text)")
          }
        } else {
          if count > 1 { problems.append("POST \(index): \(count) effects") }
          if status == "ok", count != 1 { problems.append("POST \(index) is ok with \(count) effects") }
          if status != "ok", status != "unknown" { problems.append("POST \(index): \(text)") }
        }
      }
      for index in 0..<TortureTests.tasks where !ended.contains(index) {
        problems.append("task \(index) has no result")
      }
    }

    var description: String {
      let statuses = byStatus.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
      return "results: \(statuses.joined(separator: ", ")); \(repeatedCount) repeatable tasks acted more than once"
    }
  }
}
