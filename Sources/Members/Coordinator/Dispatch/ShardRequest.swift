import Batch
import Clockwork
import Gossip
import HTTP
import Messages
import Net

/// What a coordinator asks of a node's `/shards`.
struct ShardRequest {
  /// The node's name, and where its API is dialled.
  let node: String
  let authority: Authority
  let calls: MemberRequestBuilder

  /// Hands a shard over.
  ///
  /// - Parameters:
  ///   - done: shards whose results the node need not keep any more.
  ///   - trace: the story that the batch belongs to.
  func post(
    _ body: [UInt8], id: UUIDv7, batch: UUIDv7, done: [UUIDv7], trace: TraceParent? = nil,
    beginWithin: Duration? = nil, durableBytes: Int, history: UInt64?, hasStorePeer: Bool, from sender: ShardSender
  ) -> HTTPClientRequest {
    var heading = ShardParameters(
      id: id, batch: batch.text, sender: sender, acknowledgedShards: done, trace: trace, beginWithin: beginWithin)
    (heading.durableBytes, heading.history) = (durableBytes, history)
    heading.hasStorePeer = hasStorePeer
    var request = request("/shards", heading.queryItems, method: "POST")
    request.headers.add("Content-Type", "application/x-ndjson")
    request.body = .bytes(body)
    return Self.stream(request)
  }

  /// Takes a shard up again, behind so many results.
  func attach(_ id: UUIDv7, after count: Int, from sender: ShardSender) -> HTTPClientRequest {
    Self.stream(request("/shards/\(id.text)", ShardResumption(after: count, sender: sender).queryItems))
  }

  /// Asks which shards of a coordinator the node holds.
  func list(of coordinator: String) -> HTTPClientRequest {
    var request = request("/shards", [Query.Item(name: "coordinator", value: coordinator)])
    request.timeout = CoordinatorLimits.nodeAnswer
    request.maxBodyBytes = CoordinatorLimits.keptListBytes
    return request
  }

  func confirm(_ receipt: ShardReceipt) -> HTTPClientRequest {
    var request = request("/shards", receipt.queryItems, method: "PATCH")
    request.timeout = CoordinatorLimits.nodeAnswer
    return request
  }

  /// Forgets a shard of which nothing is wanted any more.
  func forget(_ id: UUIDv7, from sender: ShardSender) -> HTTPClientRequest {
    cancel(id, ShardCancellation(keepsResults: false), from: sender)
  }

  func cancel(_ id: UUIDv7, _ wish: ShardCancellation, from sender: ShardSender) -> HTTPClientRequest {
    var request = request("/shards/\(id.text)", wish.queryItems + sender.queryItems, method: "DELETE")
    request.timeout = CoordinatorLimits.nodeAnswer
    return request
  }

  func findCode(_ hash: String) -> HTTPClientRequest {
    var request = request("/code/\(hash)", [])
    request.timeout = CoordinatorLimits.nodeAnswer
    return request
  }

  func upload(_ code: ShippedCode) -> HTTPClientRequest {
    var request = request("/code/\(code.hash)", [], method: "PUT")
    request.headers.add("Content-Type", "application/octet-stream")
    (request.body, request.timeout) = (.bytes(code.bytes), .seconds(60))
    return request
  }

  /// Reads what the node has seen from an identity.
  func inspect(_ identity: String, probes: Bool) -> HTTPClientRequest {
    var request = request(
      "/claims", [Query.Item(name: "coordinator", value: identity), Query.Item(name: "probe", value: "\(probes)")])
    (request.timeout, request.maxBodyBytes) = (CoordinatorLimits.nodeAnswer, ClaimRecord.maxBytes)
    return request
  }

  func claim(_ claim: ClaimRequest) -> HTTPClientRequest {
    var request = request("/claims", claim.queryItems, method: "POST")
    (request.timeout, request.isIdempotent) = (CoordinatorLimits.nodeAnswer, true)
    return request
  }

  private func request(_ path: String, _ items: [Query.Item], method: String = "GET") -> HTTPClientRequest {
    let query = items.isEmpty ? "" : "?\(Query(items: items).encoded)"
    return calls.request(path + query, of: node, at: authority, method: method)
  }

  /// Its answer lasts as long as its tasks do.
  private static func stream(_ request: consuming HTTPClientRequest) -> HTTPClientRequest {
    request.timeout = nil
    request.idleTimeout = CoordinatorLimits.exchangeSilence
    return request
  }
}
