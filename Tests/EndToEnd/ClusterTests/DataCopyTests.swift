import Foundation
import HTTP
import JSON
import Loop
import Net
import Testing

/// Runs coordinators on copies of one data directory, and checks at the target server that no POST is sent twice.
///
/// A coordinator's `standing` in `GET /status` is `active`, `twin_active` (a coordinator with a copy of the same data
/// is running), `deposed` (such a coordinator has taken over) or `stale` (its data is an outdated copy).
@Suite(.timeLimit(.minutes(2))) struct DataCopyTests {
  /// A coordinator on the data directory `first`, one node, and a running batch of POSTs to `ledger`, a server that
  /// counts requests.
  ///
  /// Guarded by: one test's task, which runs on the event loop of `ledger`.
  private final class Fixture: @unchecked Sendable {
    typealias Member = (program: Program, url: String, gossip: String)

    static let posts = 40

    let ledger: Ledger
    private(set) var batch = ""
    private var programs: [Program] = []
    private var nodeGossip = ""
    private let client: HTTPClient
    let directory = FileManager.default.temporaryDirectory.appending(path: "ignareo-copies-\(UUID())")

    private init(_ ledger: Ledger) {
      self.ledger = ledger
      client = HTTPClient(loop: ledger.loop)
    }

    static func run(_ body: @escaping @Sendable (Fixture, _ first: Member) async throws -> Void) async throws {
      try await Ledger.open(delay: .zero) { ledger in
        let scene = Fixture(ledger)
        defer { scene.close() }
        try await body(scene, scene.begin())
        #expect(ledger.counts.filter { $0.value > 1 } == [:])
      }
    }

    private func begin() async throws -> Member {
      nodeGossip = try await start(["node"]).gossip
      let first = try await coordinator(on: "first")
      let tasks = (0..<Self.posts).map { #"{"task":"http","args":{"method":"POST","url":"\#(ledger.url)/\#($0)"}}"# }
      let body = #"{"defaults":{"key":"k","limit":{"rate_per_s":10}},"tasks":[\#(tasks.joined(separator: ","))]}"#
      batch = try #require(try await send("POST", "/batches", body, to: first).json["id"]?.string)
      try await awaitPosts(3)
      return first
    }

    private func close() {
      for program in programs { program.send(SIGKILL) }
      client.close()
      try? FileManager.default.removeItem(at: directory)
    }

    private func start(_ arguments: [String]) async throws -> Member {
      let program = try Program(arguments + ["--profile", "local"])
      programs.append(program)
      let ready = try JSONValue.parse(try await program.firstLine())
      return (program, "http://\(ready["http"]?.string ?? "")", ready["gossip"]?.string ?? "")
    }

    func coordinator(on name: String) async throws -> Member {
      try await start(["coordinator", "--data", directory.appending(path: name).path, "--join", nodeGossip])
    }

    /// Stops the coordinator with SIGSTOP and copies its data directory to `name`. The caller must send SIGCONT to
    /// resume the coordinator.
    func snapshot(_ first: Member, as name: String) async throws {
      first.program.send(SIGSTOP)
      let status = "/proc/\(first.program.pid)/status"
      try #require(try await Program.wait { try String(contentsOfFile: status, encoding: .utf8).contains("(stopped)") })
      try FileManager.default.copyItem(at: directory.appending(path: "first"), to: directory.appending(path: name))
      // A snapshot of a block device keeps birth times, so only the nodes can recognize it.
      try FileManager.default.removeItem(at: directory.appending(path: "\(name)/stamp"))
    }

    @discardableResult
    func kill(_ member: Member, _ signal: Int32 = SIGKILL) async throws -> Int32 {
      member.program.send(signal)
      let status = try await member.program.exitStatus()
      programs.removeAll { $0 === member.program }
      return status
    }

    func awaitPosts(_ count: Int) async throws { try #require(try await Program.wait { ledger.total >= count }) }

    func send(_ method: String, _ path: String, _ body: String? = nil, to member: Member) async throws -> (
      status: Int, json: JSONValue
    ) {
      let request = HTTPClientRequest(
        member.url + path, method: method, headers: ["Content-Type": "application/json"],
        body: body.map { .bytes(Array($0.utf8)) } ?? .none)
      let response = try await client.fetch(request)
      return (response.status, try JSONValue.parse(response.body))
    }

    func expect(_ member: Member, standing: String, logs event: String) async throws {
      let has = try await Program.wait {
        try await send("GET", "/status", to: member).json["standing"]?.string == standing
      }
      try #require(has, "\(member.program.errors)")
      #expect(try await Program.wait { member.program.errors.contains(event) })
    }

    /// Waits until the batch is done on `member`, and returns the batch's status.
    func ended(on member: Member) async throws -> JSONValue {
      let path = "/batches/\(batch)"
      let has = try await Program.wait { try await send("GET", path, to: member).json["state"]?.string == "done" }
      try #require(has, "\(member.program.errors)")
      return try await send("GET", path, to: member).json
    }
  }

  @Test("a coordinator on a copy of a live coordinator's data pauses its batch, and the live one finishes normally")
  func trial() async throws {
    try await Fixture.run { scene, first in
      try await scene.snapshot(first, as: "copy")
      first.program.send(SIGCONT)
      let trial = try await scene.coordinator(on: "copy")
      try await scene.expect(trial, standing: "twin_active", logs: "twin_active")
      #expect(try await scene.send("GET", "/batches/\(scene.batch)", to: trial).json["in_doubt"]?.string == "twin")
      #expect(try await scene.send("PATCH", "/batches/\(scene.batch)", #"{"paused":false}"#, to: trial).status == 503)
      #expect(try await scene.ended(on: first)["ok"]?.int == Fixture.posts)
      #expect(!first.program.errors.contains("shard_detached"))
    }
  }

  @Test("a coordinator started from a snapshot replaces a frozen one, which is deposed when it resumes")
  func replaced() async throws {
    try await Fixture.run { scene, first in
      try await scene.snapshot(first, as: "second")
      let second = try await scene.coordinator(on: "second")
      try await scene.awaitPosts(20)
      first.program.send(SIGCONT)
      try await scene.expect(first, standing: "deposed", logs: "coordinator_deposed")
      #expect(try await scene.send("GET", "/readyz", to: first).status == 503)
      let done = try await scene.ended(on: second)
      #expect((done["ok"]?.int ?? 0) + (done["unknown"]?.int ?? 0) == Fixture.posts)
      #expect(try await scene.kill(first, SIGTERM) == 0)
    }
  }

  @Test("a coordinator on a stale copy waits for the operator, even across a restart, and then repeats no POST")
  func stale() async throws {
    try await Fixture.run { scene, first in
      try await scene.snapshot(first, as: "old")
      first.program.send(SIGCONT)
      try await scene.awaitPosts(20)
      try await scene.kill(first)
      var old = try await scene.coordinator(on: "old")
      try await scene.expect(old, standing: "stale", logs: "data_stale")
      try await scene.kill(old)
      old = try await scene.coordinator(on: "old")
      try await scene.expect(old, standing: "stale", logs: "batches_in_doubt")
      #expect(try await Program(["resume", scene.batch, "--coordinator", old.url]).exitStatus() == 0)
      #expect(try await scene.ended(on: old)["unknown"]?.int ?? 0 > 0)
      try await scene.expect(old, standing: "active", logs: "batch_ended")
    }
  }

  @Test("a coordinator on a stale copy rejects submissions and is not ready until `takeover`; its batch stays paused")
  func takeover() async throws {
    try await Fixture.run { scene, first in
      try await scene.snapshot(first, as: "old")
      first.program.send(SIGCONT)
      try await scene.awaitPosts(20)
      try await scene.kill(first)
      let old = try await scene.coordinator(on: "old")
      try await scene.expect(old, standing: "stale", logs: "data_stale")
      let tasks = #"{"tasks":[{"task":"echo"}]}"#
      let refused = try await scene.send("POST", "/batches", tasks, to: old)
      #expect(refused.status == 503 && refused.json["detail"]?.string?.contains("ignareo takeover") == true)
      #expect(try await scene.send("GET", "/readyz", to: old).status == 503)
      #expect(try await Program(["takeover", "--coordinator", old.url]).exitStatus() == 0)
      try await scene.expect(old, standing: "active", logs: "batches_in_doubt")
      #expect(try await scene.send("POST", "/batches", tasks, to: old).status == 202)
      #expect(try await scene.send("GET", "/batches/\(scene.batch)", to: old).json["in_doubt"]?.string == "stale")
    }
  }

  @Test("`resume --resend` sends the unsent POSTs of restored data")
  func resend() async throws {
    try await Fixture.run { scene, first in
      try await scene.snapshot(first, as: "backup")
      try await scene.kill(first)
      try Data().write(to: scene.directory.appending(path: "backup/restored"))
      let restored = try await scene.coordinator(on: "backup")
      try await scene.expect(restored, standing: "active", logs: "batches_in_doubt")
      #expect(try await Program(["resume", scene.batch, "--resend", "--coordinator", restored.url]).exitStatus() == 0)
      _ = try await scene.ended(on: restored)
      #expect(scene.ledger.counts[Fixture.posts - 1] == 1)
    }
  }

  @Test("a coordinator that is killed repeatedly never mistakes its own data for a stale copy")
  func restarts() async throws {
    try await Fixture.run { scene, first in
      var current = first
      for posts in [8, 8, 16, 24] {
        try await scene.awaitPosts(posts)
        try await scene.kill(current)
        #expect(!current.program.errors.contains("batches_in_doubt"))
        current = try await scene.coordinator(on: "first")
      }
      _ = try await scene.ended(on: current)
    }
  }
}
