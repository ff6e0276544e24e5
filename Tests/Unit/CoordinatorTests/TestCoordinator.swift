import Batch
import Clockwork
import Contract
import Gossip
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

/// A real coordinator for tests. It runs on its own event loop, together with fake nodes, and is reached over real
/// sockets.
final class TestCoordinator: @unchecked Sendable {
  // Guarded by: the loop's thread, on which `run` executes a test's scenario.
  let loop: EventLoop
  let service: CoordinatorService
  let client: HTTPClient
  let address: SocketAddress
  private var nodes: [FakeNode] = []
  private var claimedCount = 0
  /// If set, the error with which the readiness check (`/readyz`) fails.
  var unready: Problem?
  private let opening: JournalOpening

  var journal: Journal { service.journal }

  private init(
    _ loop: EventLoop, _ directory: String, inMemory: Bool, keepBytes: Int, callbacks: CallbackRules,
    expecting nodes: [String]?, recorder: CrashRecorder?
  ) throws {
    self.loop = loop
    opening = try JournalOpening(directory)
    let engine: any JournalEngine =
      if inMemory {
        try MemoryEngine(on: loop)
      } else if let recorder {
        try DurableEngine(recorder.store(in: opening.directory, on: loop), on: loop, log: .silent)
      } else {
        try DurableEngine(directory: opening.directory, on: loop, log: .silent)
      }
    let keep = Retention(age: .seconds(3_600), bytes: keepBytes)
    service = CoordinatorService(
      loop: loop, journal: Journal(engine), log: .silent, keep: keep, callbacks: callbacks,
      directory: inMemory ? nil : opening.directory)
    client = HTTPClient(loop: loop)
    address = try service.listen(SocketAddress(ip: "127.0.0.1", port: 0)!)
    service.restore(opening.readBatches())
    service.nodes.expectedNodes = { nodes }
    service.serve(
      CoordinatorAPI.Environment(
        status: { Array("{}".utf8) }, metrics: { _ in },
        nodes: { $0.respond(json: NodesReport(members: [], loads: [:]).json()) },
        node: { $0.respond(.notFound("/nodes/\($1)")) },
        keys: { $0.respond(json: Array(#"{"ok":true,"keys":[],"members":[]}"#.utf8)) },
        taskTypes: { $0.respond(json: TaskTypeList(nodes: [:]).bytes) },
        readinessProblem: { [unowned self] in unready }),
      term: try opening.termFile.advance(identity: "c1"), raiseEpoch: opening.termFile.raiseEpoch(on: loop))
  }

  /// Runs a test scenario on the event loop of a new coordinator with an empty data directory.
  static func run<Value: Sendable>(
    inMemory: Bool = false, journalBytes: Int = 1 << 30, callbacks: CallbackRules = CallbackRules(),
    _ scenario: @escaping @Sendable (TestCoordinator) async throws -> Value
  ) async throws -> Value {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    return try await run(
      in: directory.path, inMemory: inMemory, journalBytes: journalBytes, callbacks: callbacks, scenario)
  }

  /// Runs a test scenario on a new coordinator whose data directory may hold an earlier coordinator's journal. `nodes`
  /// names the nodes that restored batches wait for; nil means that no node has been discovered yet.
  static func run<Value: Sendable>(
    in directory: String, inMemory: Bool = false, journalBytes: Int = 1 << 30,
    callbacks: CallbackRules = CallbackRules(),
    expecting nodes: [String]? = [], recorder: CrashRecorder? = nil,
    _ scenario: @escaping @Sendable (TestCoordinator) async throws -> Value
  ) async throws -> Value {
    let loop = try EventLoop.start(name: "coordinator")
    defer { loop.stop() }
    return try await loop.spawn { () async throws -> Value in
      let coordinator = try TestCoordinator(
        loop, directory, inMemory: inMemory, keepBytes: journalBytes, callbacks: callbacks, expecting: nodes,
        recorder: recorder)
      do {
        let value = try await scenario(coordinator)
        await coordinator.close()
        return value
      } catch {
        await coordinator.close()
        throw error
      }
    }.value
  }

  private func close() async {
    client.close()
    await service.close()
    for node in nodes { node.close() }
    opening.close()
    await loop.yield()
  }

  /// Adds a fake node that handles each shard with `behave`.
  @discardableResult
  func node(
    _ name: String, capacity: Int = 100, types: [String] = ["echo", "http", "worker"],
    _ behave: @escaping (FakeShard) -> Void = { $0.completeAll() }
  ) throws -> FakeNode {
    let node = try FakeNode(loop, name: name, capacity: capacity, types: types, behave)
    nodes.append(node)
    service.dispatcher.nodeSeen(node.report, at: node.authority)
    return node
  }

  /// Adds a fake node that still holds shards from an earlier coordinator. `respond` responds when this coordinator
  /// reattaches to one of those shards.
  @discardableResult
  func node(
    _ name: String, held: [(id: String, batch: String, indexes: [Int])],
    _ respond: @escaping (_ id: String, HTTPExchange) -> Void
  ) throws -> FakeNode {
    let node = try FakeNode(loop, name: name, capacity: 100, types: ["echo", "http", "worker"]) { $0.completeAll() }
    nodes.append(node)
    let list = held.map {
      #"{"id":"\#($0.id)","batch":"\#($0.batch)","epoch":1,"ended":0,"indexes":\#($0.indexes),"attached":false}"#
    }
    node.held = #"{"shards":[\#(list.joined(separator: ","))]}"#
    node.inherited = respond
    service.dispatcher.nodeSeen(node.report, at: node.authority)
    return node
  }

  /// Waits until the coordinator has claimed the nodes that were added since the last call.
  func awaitClaims() async throws {
    try await until { nodes.dropFirst(claimedCount).allSatisfy { service.fencing.isAdmitted($0.name) } }
    claimedCount = nodes.count
  }

  // MARK: Requests

  struct Response: Sendable {
    let status: Int
    let headers: HTTPHeaders
    let body: [UInt8]

    var text: String { String(decoding: body, as: UTF8.self) }
    var json: JSONValue { get throws { try JSONValue.parse(body) } }
    var lines: [JSONValue] { get throws { try body.split(separator: 0x0a).map { try JSONValue.parse($0) } } }
  }

  func send(
    _ method: String, _ path: String, body: String? = nil, type: String? = "application/json",
    headers: HTTPHeaders = [:], sourceLocation: SourceLocation = #_sourceLocation
  ) async throws -> Response {
    try await send(
      method, path, bytes: body.map { Array($0.utf8) }, type: type, headers: headers, sourceLocation: sourceLocation)
  }

  /// Sends one request, and checks that the request and its response conform to `/openapi.json`.
  func send(
    _ method: String, _ path: String, bytes: [UInt8]?, type: String? = "application/json", headers: HTTPHeaders = [:],
    sourceLocation: SourceLocation = #_sourceLocation
  ) async throws -> Response {
    var headers = headers
    if bytes != nil, let type { headers.add("Content-Type", type) }
    var request = HTTPClientRequest(
      "http://\(address)\(path)", method: method, headers: headers, body: bytes.map { .bytes($0) } ?? .none)
    request.timeout = .seconds(20)
    let response = try await client.fetch(request)
    let isEncoded = headers["Content-Encoding"] != nil
    let violations = DescribedAPI.coordinator.faults(
      of: response, to: method, path, isEncoded ? [] : bytes ?? [], as: type)
    #expect(violations == [], "\(method) \(path)", sourceLocation: sourceLocation)
    return Response(status: response.status, headers: response.headers, body: response.body)
  }

  func get(_ path: String, sourceLocation: SourceLocation = #_sourceLocation) async throws -> Response {
    try await send("GET", path, sourceLocation: sourceLocation)
  }

  /// Sends a request whose response must have this status, and returns its JSON body.
  @discardableResult func expect(
    _ status: Int, _ method: String, _ path: String, _ body: String? = nil,
    sourceLocation: SourceLocation = #_sourceLocation
  ) async throws -> JSONValue {
    let response = try await send(method, path, body: body, sourceLocation: sourceLocation)
    try #require(response.status == status, "\(method) \(path): \(response.text)", sourceLocation: sourceLocation)
    return response.body.isEmpty ? .null : try response.json
  }

  /// Submits a batch and returns its URL path.
  func submit(_ tasks: String, query: String = "") async throws -> String {
    // Otherwise the node that is claimed first would get all tasks.
    try await awaitClaims()
    let response = try await send("POST", "/batches\(query)", body: "{\"tasks\":\(tasks)}")
    #expect(response.status == 202, "\(response.text)")
    return try #require(response.headers["Location"])
  }

  /// Polls `path` until its JSON document satisfies the condition, and returns that document.
  func wait(for path: String, until condition: (JSONValue) -> Bool) async throws -> JSONValue {
    for _ in 0..<2_000 {
      let document = try await get(path).json
      if condition(document) { return document }
      try await loop.sleep(for: .milliseconds(5))
    }
    throw ConditionTimeout(text: try await get(path).text)
  }

  /// Waits until the batch has ended, and returns its JSON document.
  func done(_ path: String) async throws -> JSONValue {
    try await wait(for: path) { $0["finished_at"]?.isNull == false }
  }

  func until(_ condition: () -> Bool) async throws {
    for _ in 0..<2_000 {
      if condition() { return }
      try await loop.sleep(for: .milliseconds(5))
    }
    throw ConditionTimeout(text: "a condition")
  }

  func connect() async throws -> RawPeer {
    try await withUnsafeThrowingContinuation { continuation in
      TCPConnection.connect(to: address, on: loop, timeout: .seconds(10)) { result in
        continuation.resume(with: result.map { RawPeer($0) }.mapError { $0 as any Error })
      }
    }
  }
}

/// A TCP client that writes raw bytes and does not read until `read()` is called.
final class RawPeer: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private(set) var received: [UInt8] = []
  private let connection: TCPConnection

  init(_ connection: TCPConnection) {
    self.connection = connection
    connection.delegate = self
  }

  func send(_ text: String) { connection.write(Array(text.utf8)) }
  func read() { connection.startReading() }
  func close() { connection.close() }
  var text: String { String(decoding: received, as: UTF8.self) }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    for index in bytes.indices { received.append(bytes[index]) }
  }

  func connectionDrained(_ connection: TCPConnection) {}
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {}
}
