import Foundation
import HTTP
import JSON
import Loop
import Net
import Testing

/// Tests a cluster of real processes that is secured (mTLS, tokens) with the commands in the README. Each test covers a
/// threat in `reference/security.md`.
@Suite("A secured cluster", .timeLimit(.minutes(5))) struct SecuredClusterTests {
  private let directory = FileManager.default.temporaryDirectory.appending(path: "ignareo-locked-\(UUID())").path
  /// The directory with the cluster's certificates and tokens.
  private var cluster: String { directory + "/cluster" }

  private func run(_ arguments: [String], environment: [String: String] = [:], input: String = "") async throws
    -> Program
  {
    let program = try Program(arguments, environment: environment, input: input)
    let status = try await program.exitStatus()
    try #require(status == 0, "\(arguments): \(program.errors)")
    return program
  }

  private struct Member {
    let program: Program
    let http: String
    let gossip: String
  }

  private func start(_ role: String, _ name: String, join: Member? = nil, _ flags: [String] = []) async throws -> Member
  {
    let program = try Program(
      [role, "--secure", "\(cluster)/\(name)", "--profile", "local"] + flags
        + (join.map { ["--join", $0.gossip] } ?? []))
    let ready = try JSONValue.parse(try await program.firstLine())
    return Member(program: program, http: ready["http"]?.string ?? "", gossip: ready["gossip"]?.string ?? "")
  }

  private func end(_ members: [Member]) async throws {
    for member in members.reversed() {
      member.program.send(SIGTERM)
      #expect(try await member.program.exitStatus() == 0)
    }
    try? FileManager.default.removeItem(atPath: directory)
  }

  @Test("a read-only token never sees a task's credential, and the submitter's token gets unredacted results")
  func redaction() async throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    _ = try await run(["certs", "init", cluster])
    _ = try await run(["certs", "issue", "boss", "worker", "--secure", cluster])
    let boss = try await start("coordinator", "boss")
    let worker = try await start("node", "worker", join: boss)
    func output(_ arguments: [String], as role: String, input: String = "") async throws -> String {
      let token = try String(contentsOfFile: "\(cluster)/\(role).token", encoding: .utf8)
      let program = try Program(
        arguments + ["--ca", "\(cluster)/authorities.pem", "--coordinator", boss.http],
        environment: ["IGNAREO_TOKEN": token.trimmingCharacters(in: .newlines)], input: input)
      _ = try await program.exitStatus()
      return program.output.trimmingCharacters(in: .newlines)
    }
    let step = #"{"assert":{"from":"password","equals":"x"},"message":"{{password}} is wrong"}"#
    let task = #"{"task":"flow","args":{"vars":{"password":"s3cret"},"steps":[\#(step)]}}"#
    let id = try await output(["submit", "-", "--detach"], as: "submit", input: task + "\n")
    #expect(try await output(["results", id, "--follow"], as: "submit").contains("s3cret is wrong"))
    for command in [["results", id], ["errors", id], ["why", id, "0", "--json"], ["report", id]] {
      let shown = try await output(command, as: "read")
      #expect(shown.contains("… is wrong") && !shown.contains("s3cret"), "\(command)")
    }
    try await end([boss, worker])
  }

  @Test("a secured cluster serves authenticated clients, and its members serve only /healthz to other clients")
  func lock() async throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    _ = try await run(["certs", "init", cluster])
    _ = try await run(["certs", "issue", "boss", "node-*", "--secure", cluster])
    let boss = try await start("coordinator", "boss")
    let node = try await start("node", "node-any", join: boss, ["--allow-target", "127.0.0.1"])
    let url = "https://\(boss.http)"
    let tasks = #"{"task":"echo","args":1}"# + "\n" + #"{"task":"http","args":{"url":"http://[::1]:9/"}}"# + "\n"
    let submit = try Program(
      ["submit", "-", "--secure", cluster, "--coordinator", boss.http], input: tasks)
    #expect(try await submit.exitStatus() == 1)
    #expect(
      submit.output.contains("forbidden_target") && submit.output.contains("  ok "), "\(submit.output)\(submit.errors)")
    let nodes = try await run(["nodes", "--json", "--secure", cluster, "--coordinator", url])
    let listed = try JSONValue.parse(nodes.output)["nodes"]?.elements ?? []
    #expect(listed.count == 2 && listed.allSatisfy { $0["open"] == nil })
    #expect(listed.contains { $0["name"]?.string?.hasPrefix("node-") == true })

    let loop = try EventLoop.start(name: "stranger")
    defer { loop.stop() }
    let statusByRequest = try await loop.spawn { [cluster] () async throws in
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      let authorities = try String(contentsOfFile: cluster + "/authorities.pem", encoding: .utf8)
      var statuses: [String: Int] = [:]
      for (who, http) in [("coordinator", boss.http), ("node", node.http)] {
        for path in ["/healthz", "/nodes", "/openapi.json", "/metrics", "/nothing"] {
          var request = HTTPClientRequest("https://\(http)\(path)")
          request.caBundle = authorities
          statuses["\(who) \(path)"] = try await client.fetch(request).status
        }
        statuses["\(who) in the clear"] = try await client.fetch(HTTPClientRequest("http://\(http)/nodes")).status
      }
      return statuses
    }.value
    for (asked, status) in statusByRequest {
      #expect(status == (asked.hasSuffix("healthz") ? 200 : asked.hasSuffix("clear") ? 400 : 401), "\(asked)")
    }
    try await end([boss, node])
  }

  @Test("a submit token can change only its own batches, and a revoked token stops working without a restart")
  func tokens() async throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    _ = try await run(["certs", "init", cluster])
    _ = try await run(["certs", "issue", "boss", "--secure", cluster])
    let boss = try await start("coordinator", "boss")
    func token(_ name: String) async throws -> String {
      try await run(["token", "new", "--role", "submit", "--name", name, "--secure", cluster]).outputLines[0]
    }
    let ann = try await token("ann")
    let bob = try await token("bob")
    // SIGHUP makes the coordinator reload its credentials directory.
    boss.program.send(SIGHUP)
    let flags = ["--ca", cluster + "/authorities.pem", "--coordinator", boss.http]
    let isKnown = try await Program.wait {
      let program = try Program(["batches"] + flags, environment: ["IGNAREO_TOKEN": bob])
      return try await program.exitStatus() == 0
    }
    #expect(isKnown, "\(boss.program.errors)")
    let detached = try await run(
      ["submit", "-", "--detach"] + flags, environment: ["IGNAREO_TOKEN": ann], input: #"{"task":"none"}"#)
    let id = detached.outputLines[0]
    let foreign = try Program(["cancel", id] + flags, environment: ["IGNAREO_TOKEN": bob])
    #expect(try await foreign.exitStatus() == 1 && foreign.errors.contains("another token"), "\(foreign.errors)")
    _ = try await run(["cancel", id] + flags, environment: ["IGNAREO_TOKEN": ann])
    _ = try await run(["token", "remove", "bob", "--secure", cluster])
    boss.program.send(SIGHUP)
    let isGone = try await Program.wait {
      let program = try Program(["batches"] + flags, environment: ["IGNAREO_TOKEN": bob])
      return try await program.exitStatus() != 0
    }
    #expect(isGone && !boss.program.errors.contains(bob))
    try await end([boss])
  }

  @Test("the cluster keeps working during a CA rotation, while members hold certificates from either CA")
  func rotation() async throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    _ = try await run(["certs", "init", cluster])
    _ = try await run(["certs", "issue", "boss", "n1", "n2", "--secure", cluster])
    let boss = try await start("coordinator", "boss")
    let nodes = [try await start("node", "n1", join: boss), try await start("node", "n2", join: boss)]
    func work() async throws {
      let both = try await Program.wait {
        let program = try await run(
          ["submit", "-", "--secure", cluster, "--coordinator", boss.http], input: lines(400, #"{"task":"echo"}"#))
        return program.output.contains("on n1 ") && program.output.contains("on n2 ")
      }
      #expect(both, "\(boss.program.errors)")
    }
    try await work()
    _ = try await run(["certs", "rotate", "--secure", cluster])
    for member in [nodes[0], boss, nodes[1]] {
      member.program.send(SIGHUP)
      let isRead = try await Program.wait { member.program.errors.contains("locks_read") }
      #expect(isRead, "\(member.program.errors)")
      try await work()
    }
    for member in [boss] + nodes { #expect(!member.program.errors.contains("shard_lost"), "\(member.program.errors)") }
    try await end([boss] + nodes)
  }
}
