import Batch
import Clockwork
import Gossip
import HTTP
import Messages
import Net

/// Builds the HTTP requests that a coordinator sends to one node: for shards (`/shards`), uploaded code (`/code`) and
/// claims (`/claims`).
///
/// Several coordinator processes may share one identity, for example during a failover. A claim makes the node accept
/// requests from only one of them.
struct ShardRequest {
  /// The node's name. `authority` is the host and port of its API.
  let node: String
  let authority: Authority
  let requestBuilder: MemberRequestBuilder
  /// This coordinator's process, which the node looks for if a result stream breaks.
  var process: MemberProcessID?

  /// Sends a shard to the node.
  ///
  /// - Parameters:
  ///   - acknowledged: earlier shards whose results the node may discard.
  ///   - trace: the batch's W3C trace context.
  ///   - durableBytes: the durable length of the batch's results log, by which a stale copy of the journal is detected.
  ///   - history: identifies the node process that the shard is meant for. Any other process rejects the shard.
  ///   - hasStorePeer: whether another node could take over downloads if this node's download destination fails.
  func post(
    _ body: [UInt8], id: UUIDv7, batch: UUIDv7, acknowledged: [UUIDv7], trace: TraceParent? = nil,
    beginWithin: Duration? = nil, durableBytes: Int, history: UInt64?, hasStorePeer: Bool, from sender: ShardSender
  ) -> HTTPClientRequest {
    var parameters = ShardParameters(
      id: id, batch: batch.text, sender: sender, acknowledgedShards: acknowledged, trace: trace,
      beginWithin: beginWithin)
    parameters.durableBytes = durableBytes
    parameters.history = history
    parameters.process = process
    parameters.hasStorePeer = hasStorePeer
    var request = request("/shards", parameters.queryItems, method: "POST")
    request.headers.add("Content-Type", "application/x-ndjson")
    request.body = .bytes(body)
    return Self.stream(request)
  }

  /// Resumes a shard's result stream, skipping the first `count` results.
  func attach(_ id: UUIDv7, after count: Int, from sender: ShardSender) -> HTTPClientRequest {
    Self.stream(
      request("/shards/\(id.text)", ShardResumption(after: count, sender: sender, process: process).queryItems))
  }

  /// Lists the shards that the node holds for a coordinator.
  func list(of coordinator: String) -> HTTPClientRequest {
    var request = request("/shards", [Query.Item(name: "coordinator", value: coordinator)])
    request.timeout = CoordinatorLimits.nodeResponseTimeout
    request.maxBodyBytes = CoordinatorLimits.maxShardListBytes
    return request
  }

  /// Reports which results are durable, so that the node can free them.
  func confirm(_ receipt: ShardReceipt) -> HTTPClientRequest {
    var request = request("/shards", receipt.queryItems, method: "PATCH")
    request.timeout = CoordinatorLimits.nodeResponseTimeout
    return request
  }

  /// Makes the node discard a shard and its results.
  func forget(_ id: UUIDv7, from sender: ShardSender) -> HTTPClientRequest {
    cancel(id, ShardCancellation(keepsResults: false), from: sender)
  }

  func cancel(_ id: UUIDv7, _ cancellation: ShardCancellation, from sender: ShardSender) -> HTTPClientRequest {
    var request = request("/shards/\(id.text)", cancellation.queryItems + sender.queryItems, method: "DELETE")
    request.timeout = CoordinatorLimits.nodeResponseTimeout
    return request
  }

  /// Checks whether the node has the code with this hash.
  func findCode(_ hash: String) -> HTTPClientRequest {
    var request = request("/code/\(hash)", [])
    request.timeout = CoordinatorLimits.nodeResponseTimeout
    return request
  }

  func upload(_ code: ShippedCode) -> HTTPClientRequest {
    var request = request("/code/\(code.hash)", [], method: "PUT")
    request.headers.add("Content-Type", "application/octet-stream")
    request.body = .bytes(code.bytes)
    request.timeout = .seconds(60)
    return request
  }

  /// Reads the node's claim record for a coordinator identity.
  ///
  /// - Parameter probes: whether the node should check that the current holder of the claim is still running.
  func inspect(_ identity: String, probes: Bool) -> HTTPClientRequest {
    var request = request(
      "/claims", [Query.Item(name: "coordinator", value: identity), Query.Item(name: "probe", value: "\(probes)")])
    request.timeout = CoordinatorLimits.nodeResponseTimeout
    request.maxBodyBytes = ClaimRecord.maxBytes
    return request
  }

  func claim(_ claim: ClaimRequest) -> HTTPClientRequest {
    var request = request("/claims", claim.queryItems, method: "POST")
    request.timeout = CoordinatorLimits.nodeResponseTimeout
    request.isIdempotent = true
    return request
  }

  private func request(_ path: String, _ items: [Query.Item], method: String = "GET") -> HTTPClientRequest {
    let query = items.isEmpty ? "" : "?\(Query(items: items).encoded)"
    return requestBuilder.request(path + query, of: node, at: authority, method: method)
  }

  /// Replaces the total timeout with an idle timeout, because the response lasts as long as the shard's tasks run.
  private static func stream(_ request: consuming HTTPClientRequest) -> HTTPClientRequest {
    request.timeout = nil
    request.idleTimeout = CoordinatorLimits.shardIdleTimeout
    return request
  }
}
