import Foundation
import HTTP
import JSON
import Loop
import Net
import Testing

/// A coordinator and nodes, each a separate process that a test can kill and restart with the same name and ports.
///
/// Guarded by: one test's task, which runs on the event loop of `client`.
final class RestartableCluster: @unchecked Sendable {
  struct Member {
    let role: String
    let name: String
    var program: Program
    /// The flags that restart the member with the same name and ports.
    let flags: [String]
  }

  private(set) var members: [Member] = []
  private let directory: URL
  private let client: HTTPClient
  let coordinatorURL: String

  /// The coordinator's index in `members`.
  static let coordinator = 0

  /// Starts a coordinator and `nodes` nodes, passes them to `body`, and kills them afterward, even if `body` throws.
  static func run(
    on loop: EventLoop, nodes: Int, nodeFlags: [String] = [], _ body: (RestartableCluster) async throws -> Void
  ) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "ignareo-crew-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let client = HTTPClient(loop: loop)
    defer { client.close() }
    let crew = try await RestartableCluster(directory, client, nodes: nodes, nodeFlags)
    do {
      try await body(crew)
    } catch {
      try await crew.killAll()
      throw error
    }
    try await crew.killAll()
  }

  private init(_ directory: URL, _ client: HTTPClient, nodes: Int, _ nodeFlags: [String]) async throws {
    self.directory = directory
    self.client = client
    let (coordinator, ready) = try await Self.start("coordinator", "c", [], directory)
    coordinatorURL = "http://\(ready.http)"
    members.append(coordinator)
    for number in 1...nodes {
      members.append(try await Self.start("node", "n\(number)", ["--join", ready.gossip] + nodeFlags, directory).0)
    }
  }

  /// Starts a member on free ports, and records those ports in its flags for later restarts.
  private static func start(
    _ role: String, _ name: String, _ flags: [String], _ directory: URL
  ) async throws -> (Member, (http: String, gossip: String)) {
    let common = ["--name", name, "--profile", "local"] + flags
    let program = try launch(
      role, common + ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"], directory)
    let ready = try JSONValue.parse(try await program.firstLine())
    let http = ready["http"]?.string ?? ""
    let gossip = ready["gossip"]?.string ?? ""
    let member = Member(
      role: role, name: name, program: program, flags: common + ["--http", http, "--gossip", gossip])
    return (member, (http, gossip))
  }

  private static func launch(_ role: String, _ flags: [String], _ directory: URL) throws -> Program {
    try Program(
      [role] + flags,
      environment: role == "coordinator" ? ["IGNAREO_DATA": directory.appending(path: "data").path] : [:])
  }

  func kill(_ index: Int) async throws {
    members[index].program.send(SIGKILL)
    try await members[index].program.exitStatus()
  }

  /// Restarts a killed member and waits for it to report that it is ready.
  func restart(_ index: Int) async throws {
    members[index].program = try Self.launch(members[index].role, members[index].flags, directory)
    _ = try await members[index].program.firstLine()
  }

  private func killAll() async throws {
    for member in members {
      member.program.send(SIGKILL)
      try await member.program.exitStatus()
    }
  }

  // MARK: Requests to the coordinator

  /// Returns the body of a GET response, or nil if the coordinator is unreachable or the status is not 200.
  func fetch(_ path: String) async -> [UInt8]? {
    guard let response = try? await client.fetch(HTTPClientRequest(coordinatorURL + path)) else { return nil }
    return response.status == 200 ? response.body : nil
  }

  func json(_ path: String) async -> JSONValue? {
    await fetch(path).flatMap { try? JSONValue.parse($0) }
  }

  /// Submits NDJSON tasks as a batch and returns the batch's URL path.
  func submit(_ lines: String) async throws -> String {
    let request = HTTPClientRequest(
      coordinatorURL + "/batches", method: "POST", headers: ["Content-Type": "application/x-ndjson"],
      body: .bytes(Array(lines.utf8)))
    let response = try await client.fetch(request)
    let text = String(decoding: response.body, as: UTF8.self)
    try #require(response.status == 202, "\(text)")
    return "/batches/\(try #require(try JSONValue.parse(text)["id"]?.string))"
  }
}
