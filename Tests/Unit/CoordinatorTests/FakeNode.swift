import Batch
import HTTP
import JSON
import Loop
import Messages
import Net

/// A scripted node. It accepts shards over HTTP and responds as the test specifies.
final class FakeNode: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread.
  let name: String
  private let capacity: Int
  private let types: [String]
  private let behave: (FakeShard) -> Void
  private var server: HTTPServer!
  private(set) var shards: [FakeShard] = []
  /// The indices of all tasks that this node has received.
  private(set) var begun: [Int] = []
  /// If set, the node rejects shards with this status.
  var refusal: Int?
  /// The coordinator process that the node obeys, which it names in a rejection.
  var holder: ClaimHolder?
  private(set) var refusals = 0
  /// The number of cancellation requests that get a 404 before the node accepts one.
  var unknownCancels = 0
  private(set) var epochs: [Int] = []
  /// Called when a coordinator reattaches to a shard (requests its result stream again). If nil, the node responds 404.
  var onAttach: ((FakeShard) -> Void)?
  /// If set, the node rejects reattach requests with this status.
  var attachRefusal: Int?
  /// If set, reattach requests get a 404 with this value in `Ignareo-Knows-Ms`: the number of milliseconds for which
  /// the node remembers every shard that it accepted.
  var historyWindowMilliseconds: Int?
  /// The `after` parameter of each reattach request: the number of results that the coordinator already had.
  private(set) var attaches: [Int] = []
  /// The IDs of shards that the node may discard, from the `done` parameter of later shard requests.
  private(set) var done: [String] = []
  /// Called with the `durable` parameters of each receipt (the `PATCH` request that acknowledges durable results).
  var onReceipt: ([String]) -> Void = { _ in }
  /// The IDs of shards that the coordinator asked the node to discard with a `DELETE` request.
  private(set) var forgotten: [String] = []
  /// Handles a reattach request for a shard that an earlier coordinator sent.
  var inherited: ((_ id: String, HTTPExchange) -> Void)?
  /// The response body for `GET /shards`.
  var held = #"{"shards":[]}"#
  /// The number of initial `GET /shards` requests that get a 503.
  var heldRefusals = 0
  /// The number of `GET /shards` requests so far.
  private(set) var heldAsked = 0
  private var leasePolls: [HTTPExchange] = []

  init(
    _ loop: EventLoop, name: String, capacity: Int, types: [String], _ behave: @escaping (FakeShard) -> Void
  ) throws {
    self.name = name
    self.capacity = capacity
    self.types = types
    self.behave = behave
    server = try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: self)
  }

  var authority: Authority { Authority(host: "127.0.0.1", port: server.localAddress.port) }
  var report: NodeReport { NodeReport(name: name, capacity: capacity, taskTypes: types) }

  func close() { server.close() }

  func handle(_ exchange: HTTPExchange) {
    let parts = exchange.request.pathSegments
    switch (exchange.request.method, parts.first) {
    case ("POST", "shards"):
      epochs.append(exchange.request.query["epoch"].flatMap { Int($0) } ?? -1)
      if let refusal { return refuse(exchange, refusal) }
      done += exchange.request.query["done"]?.split(separator: ",").map(String.init) ?? []
      exchange.collectBody(upTo: 1 << 26) { [self] result in
        guard case .success(let body) = result else { return }
        let shard = FakeShard(exchange, id: exchange.request.query["id"] ?? "", body)
        shards.append(shard)
        begun += shard.tasks.compactMap { $0["index"]?.int }
        behave(shard)
      }
    case ("GET", "claims"):
      var record = ClaimRecord()
      record.holder = holder
      exchange.respond(json: record.bytes)
    case ("POST", "claims"): exchange.respond(status: 204)
    // No task of this node asks for a lease, so a poll stays open.
    case ("POST", "leases"): leasePolls.append(exchange)
    case ("PATCH", "shards"):
      onReceipt(exchange.request.query.values("durable"))
      exchange.respond(status: 204)
    case ("GET", "shards") where parts.count == 2: attach(parts[1], exchange)
    case ("GET", "shards"):
      heldAsked += 1
      if heldAsked <= heldRefusals { return exchange.respond(status: 503) }
      exchange.respond(json: Array(held.utf8))
    case ("DELETE", "shards") where exchange.request.query["keep"] == nil:
      forgotten.append(parts[1])
      exchange.respond(json: Array("{}".utf8))
    case ("DELETE", "shards"):
      if unknownCancels > 0 {
        unknownCancels -= 1
        return exchange.respond(.notFound(exchange.request.path))
      }
      let indices = exchange.request.query.values("index").compactMap { Int($0) }
      for shard in shards where shard.id == parts.last {
        if indices.isEmpty { shard.cancelRemaining() } else { shard.cancel(indices) }
      }
      exchange.respond(json: Array("{}".utf8))
    case ("GET", "status"):
      let names = types.map { "\"\($0)\"" }.joined(separator: ",")
      exchange.respond(json: Array(#"{"capacity":\#(capacity),"messages":19,"task_types":[\#(names)]}"#.utf8))
    case ("GET", "task-types"):
      let list = types.map { "{\"name\":\"\($0)\",\"summary\":\"does \($0)\"}" }.joined(separator: ",")
      exchange.respond(json: Array("{\"task_types\":[\(list)]}".utf8))
    default: exchange.respond(.notFound(exchange.request.path))
    }
  }
}

extension FakeNode {
  private func attach(_ id: String, _ exchange: HTTPExchange) {
    let after = exchange.request.query["after"].flatMap { Int($0) } ?? -1
    attaches.append(after)
    epochs.append(exchange.request.query["epoch"].flatMap { Int($0) } ?? -1)
    if let attachRefusal { return refuse(exchange, attachRefusal) }
    if let historyWindowMilliseconds {
      return exchange.respond(
        .notFound(exchange.request.path), headers: ["Ignareo-Knows-Ms": String(historyWindowMilliseconds)])
    }
    if let inherited { return inherited(id, exchange) }
    guard let onAttach, let shard = shards.first(where: { $0.id == id }) else {
      return exchange.respond(.notFound(exchange.request.path))
    }
    shard.resume(exchange, after: after)
    onAttach(shard)
  }

  private func refuse(_ exchange: HTTPExchange, _ status: Int) {
    refusals += 1
    var headers: HTTPHeaders = ["Retry-After": "0"]
    if let holder {
      headers.add(ShardResponseHeader.epoch, String(holder.epoch))
      headers.add(ShardResponseHeader.term, String(holder.token, radix: 16))
    }
    exchange.respond(status: status, headers: headers, body: Array(#"{"detail":"not now"}"#.utf8))
  }
}

/// A shard that a fake node has received. Tests use it to write the response stream.
final class FakeShard {
  private(set) var exchange: HTTPExchange
  let id: String
  let tasks: [JSONValue]
  private var ended: Set<Int> = []
  private(set) var cancelled: Set<Int> = []
  private var isOpen = false
  /// All result lines so far, including those written while no coordinator was connected.
  private var results: [String] = []
  private(set) var wasCancelled = false

  init(_ exchange: HTTPExchange, id: String, _ body: [UInt8]) {
    self.exchange = exchange
    self.id = id
    var template = JSONValue.null
    tasks = body.split(separator: 0x0a).compactMap { line in
      template = ShardVariant.template(in: line) ?? template
      guard let variant = ShardVariant(line) else {
        return (try? JSONValue.parse(line)).flatMap { $0["index"] == nil ? nil : $0 }
      }
      return template.setting("args", to: template["args"]?.setting("url", to: variant.url))
        .setting("id", to: template["id"].map { _ in variant.id ?? variant.url })
        .setting("index", to: .int(Int(variant.index))).setting("attempt", to: .int(Int(variant.attempt)))
    }
  }

  func write(_ text: String) {
    if text.hasPrefix("{\"index\"") { results.append(text) }
    send(text)
  }

  private func send(_ text: String) {
    if !isOpen {
      exchange.startStream(status: 200, headers: ["Content-Type": "application/x-ndjson"])
      // The start report that acknowledges the shard.
      exchange.write(Array((#"{"held":[]}"# + "\n").utf8))
    }
    isOpen = true
    exchange.write(Array((text + "\n").utf8))
  }

  func begin() { write(#"{"load":{"capacity":100,"running":1,"queued":0}}"#) }

  /// Reports that the gate holds all tasks but the one with this index.
  func holdAtLimit(except running: Int) {
    let held = tasks.compactMap { $0["index"]?.int }.filter { $0 != running }
    var writer = JSONWriter()
    ShardLine.write(held: held.map { HeldTask(index: $0, reason: .limit) }, into: &writer)
    write(String(decoding: writer.bytes.prefix { $0 != 0x0a }, as: UTF8.self))
  }

  func complete(_ task: JSONValue) {
    guard let index = task["index"]?.int else { return }
    ended.insert(index)
    write(
      #"{"index":\#(index),"status":"ok","value":\#(task["args"]?.text ?? "null"),"started_ms":0.1,"duration_ms":1.5}"#)
  }

  func fail(_ task: JSONValue, _ error: String) {
    guard let index = task["index"]?.int else { return }
    ended.insert(index)
    write(#"{"index":\#(index),"status":"error","error":\#(error),"started_ms":0.1,"duration_ms":1.5}"#)
  }

  func cancelRemaining() {
    wasCancelled = true
    cancel(tasks.compactMap { $0["index"]?.int })
    end()
  }

  func cancel(_ indices: [Int]) {
    for index in indices where !ended.contains(index) {
      ended.insert(index)
      cancelled.insert(index)
      write(#"{"index":\#(index),"status":"cancelled","effect":true,"started_ms":0,"duration_ms":1}"#)
    }
  }

  func end() {
    write(#"{"end":true}"#)
    exchange.finish()
  }

  func completeAll() {
    for task in tasks { complete(task) }
    end()
  }

  /// Completes the tasks that have not ended yet, and ends the response.
  func completeRemaining() {
    for task in tasks where task["index"]?.int.map({ !ended.contains($0) }) == true { complete(task) }
    end()
  }

  /// Continues the stream on a new exchange, and replays the results after the first `count`.
  func resume(_ exchange: HTTPExchange, after count: Int) {
    self.exchange = exchange
    isOpen = false
    begin()
    for line in results.dropFirst(count) { send(line) }
  }

  /// Aborts the connection.
  func cut() { exchange.abort() }

  /// Ends the response without its final line, as if the node had died.
  func drop() { exchange.finish() }
}
