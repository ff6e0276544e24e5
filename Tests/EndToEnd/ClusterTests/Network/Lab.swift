import Foundation
import HTTP
import JSON
import Loop
import Net
import Testing

/// A cluster for network failure tests. Each member runs on its own simulated machine (a network namespace). Tasks send
/// their requests to `ledger`, a server that counts them and stays reachable when a test breaks the network.
///
/// Guarded by: one test's task, which runs on the event loop of `ledger`.
final class Lab: @unchecked Sendable {
  let network: Network
  let ledger: Ledger
  private let directory: URL
  private let client: HTTPClient
  private let coordinators: [String]
  /// Each node's extra flags, by node name.
  private let nodes: [String: [String]]
  /// The value of `--grace` in seconds, by member name: how long the member waits for a lost peer to return.
  private var grace: [String: Int] = [:]
  private var programs: [String: Program] = [:]

  /// Starts a cluster, waits until every member lists all members as alive, and runs `body`. Stops the cluster
  /// afterward, even if `body` throws.
  ///
  /// - Parameters:
  ///   - nodes: each node's extra flags, by node name.
  ///   - others: the names of additional machines that run no member.
  ///   - grace: the value of `--grace` in seconds, by member name. Other members use the default.
  static func run(
    coordinators: [String] = ["c"], nodes: [String: [String]], others: [String] = [], grace: [String: Int] = [:],
    _ body: @escaping @Sendable (Lab) async throws -> Void
  ) async throws {
    try await Network.run(coordinators + nodes.keys.sorted() + others) { network in
      try await Ledger.open(delay: .zero, host: network.testAddress) { ledger in
        let directory = FileManager.default.temporaryDirectory.appending(path: "ignareo-lab-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        let lab = Lab(network, ledger, directory, coordinators, nodes)
        lab.grace = grace
        defer { lab.client.close() }
        do {
          for name in lab.members { try await lab.start(name) }
          for name in lab.members { try await lab.wait(at: name, for: lab.allAlive) }
          for name in coordinators { try await lab.waitForLoads(at: name) }
          try await body(lab)
        } catch {
          try await lab.killAll()
          throw error
        }
        try await lab.killAll()
      }
    }
  }

  private init(
    _ network: Network, _ ledger: Ledger, _ directory: URL, _ coordinators: [String], _ nodes: [String: [String]]
  ) {
    self.network = network
    self.ledger = ledger
    self.directory = directory
    self.coordinators = coordinators
    self.nodes = nodes
    client = HTTPClient(loop: ledger.loop)
  }

  // MARK: Members

  /// The names of all members, coordinators first.
  var members: [String] { coordinators + nodes.keys.sorted() }

  var allAlive: [String: String] { Dictionary(uniqueKeysWithValues: members.map { ($0, "alive") }) }

  /// Starts a member and waits for it to report that it is ready.
  func start(_ name: String) async throws {
    let host = network[name]
    let join = name == coordinators[0] ? [] : ["--join", "\(network[coordinators[0]].address):7946"]
    // Fixed ports are safe, because each machine has its own network namespace.
    let program = try Program(
      [nodes[name] == nil ? "coordinator" : "node", "--name", name, "--profile", "local"]
        + ["--http", "0.0.0.0:55555", "--gossip", "0.0.0.0:7946", "--advertise", host.address, "--insecure"]
        + join + (nodes[name] ?? []) + (grace[name].map { ["--grace", "\($0)"] } ?? []),
      on: host, environment: nodes[name] == nil ? ["IGNAREO_DATA": path("data-\(name)")] : [:])
    programs[name] = program
    _ = try await program.firstLine()
  }

  func kill(_ name: String) async throws {
    programs[name]?.send(SIGKILL)
    try await programs[name]?.exitStatus()
  }

  private func killAll() async throws { for name in programs.keys { try await kill(name) } }

  /// The URL at which the other machines reach a member.
  func url(of name: String) -> String { "http://\(network[name].address):55555" }

  func path(_ name: String) -> String { directory.appending(path: name).path }

  /// A member's log output.
  func log(of name: String) -> String { programs[name]?.errors ?? "" }

  // MARK: Querying members

  /// Returns the parsed body of a GET response, or nil if the request fails, the status is not 200 or the body is not
  /// JSON.
  func json(_ path: String, at name: String) async -> JSONValue? {
    await fetch(path, at: name).flatMap { try? JSONValue.parse($0) }
  }

  private func fetch(_ path: String, at name: String) async -> [UInt8]? {
    let url = "http://\(network[name].control):55555\(path)"
    guard let response = try? await client.fetch(HTTPClientRequest(url)) else { return nil }
    return response.status == 200 ? response.body : nil
  }

  /// The state of each member by name, as seen by the member `name`.
  func states(at name: String) async -> [String: String] {
    let listed = await json("/nodes", at: name)?["nodes"]?.elements ?? []
    return Dictionary(uniqueKeysWithValues: listed.map { ($0["name"]?.string ?? "", $0["state"]?.string ?? "") })
  }

  /// Waits until the member `name` sees each member in `wanted` in the given state.
  func wait(at name: String, for wanted: [String: String]) async throws {
    var seen: [String: String] = [:]
    let came = try await Program.wait {
      seen = await states(at: name)
      return wanted.allSatisfy { seen[$0.key] == $0.value }
    }
    try #require(came, "\(name) wants \(wanted) and sees \(seen); it said: \(log(of: name))")
  }

  /// Waits until a coordinator knows the capacity of every node. A batch submitted earlier would go only to the nodes
  /// that have already reported their capacity.
  private func waitForLoads(at name: String) async throws {
    try await wait("the nodes' capacity") {
      let listed = await json("/nodes?role=node", at: name)?["nodes"]?.elements ?? []
      return listed.count == nodes.count && listed.allSatisfy { ($0["capacity"]?.int ?? 0) > 0 }
    }
  }

  func wait(_ what: String, until condition: () async -> Bool) async throws {
    let came = try await Program.wait(until: condition)
    try #require(came, "\(what): it did not come; the coordinator said: \(log(of: coordinators[0]))")
  }

  // MARK: Batches

  /// Returns NDJSON tasks that each send one numbered request to `ledger`. Even numbers use PUT, which may be repeated
  /// (RFC 9110, section 9.2.2). Odd numbers use POST, which must not be. Each task has its own scheduling `key`,
  /// because the scheduler would otherwise keep all tasks for one host on one node.
  func requests(_ numbers: Range<Int>) -> String {
    numbers.map { number in
      let method = number % 2 == 0 ? "PUT" : "POST"
      return #"{"task":"http","args":{"url":"\#(ledger.url)/\#(number)","method":"\#(method)","want":["status"]},"#
        + #""key":"request-\#(number)"}"# + "\n"
    }.joined()
  }

  /// Submits NDJSON tasks as a batch and returns the batch's URL path.
  func submit(_ lines: String, at name: String = "c") async throws -> String {
    let request = HTTPClientRequest(
      "http://\(network[name].control):55555/batches", method: "POST",
      headers: ["Content-Type": "application/x-ndjson"], body: .bytes(Array(lines.utf8)))
    let response = try await client.fetch(request)
    let text = String(decoding: response.body, as: UTF8.self)
    try #require(response.status == 202, "\(text)")
    return "/batches/\(try #require(try JSONValue.parse(text)["id"]?.string))"
  }

  func results(_ path: String, at name: String = "c") async throws -> Results {
    try Results(try #require(await fetch("\(path)/results", at: name)))
  }

  /// Waits until a batch is done and returns its results.
  func finalResults(of path: String, at name: String = "c") async throws -> Results {
    try await wait("the end of \(path)") { await json(path, at: name)?["state"]?.string == "done" }
    return try await results(path, at: name)
  }

  /// Returns the request numbers in `numbers` that `ledger` has received from the machine `name`.
  func requested(_ numbers: Range<Int>, by name: String) -> [Int] {
    numbers.filter { ledger.callers[$0]?.contains(network[name].control) == true }
  }
}

/// A batch's results, keyed by task index.
struct Results: Equatable {
  private(set) var byIndex: [Int: JSONValue] = [:]
  /// The number of results, including any duplicates for the same index.
  let count: Int

  init(_ bytes: [UInt8]) throws {
    let values = try bytes.split(separator: 0x0a).map { try JSONValue.parse(Array($0)) }
    count = values.count
    for value in values { byIndex[value["index"]?.int ?? -1] = value }
  }

  func status(_ index: Int) -> String? { byIndex[index]?["status"]?.string }
  func node(_ index: Int) -> String? { byIndex[index]?["node"]?.string }
  var nodes: Set<String> { Set(byIndex.values.compactMap { $0["node"]?.string }) }
  var areOK: Bool { byIndex.values.allSatisfy { $0["status"]?.string == "ok" } }

  /// Whether there is exactly one result for each index in `0..<total`.
  func isComplete(_ total: Int) -> Bool { count == total && Set(byIndex.keys) == Set(0..<total) }
}
