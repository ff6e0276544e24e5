internal import Clockwork
internal import HTTP
internal import Messages
internal import Net

/// Handles `/claims`, and rejects requests from coordinator processes that have been replaced.
///
/// Several processes can share one coordinator identity (its name), as after a restart or failover. The node obeys only
/// the process that holds the claim on the identity. A process with a higher epoch (generation number) can take the
/// claim over.
///
/// Guarded by: the task pool's event loop.
final class CoordinatorClaims {
  private var table = ClaimTable(maxIdentities: Limits.maxCoordinators)
  private let activeIdentities: () -> Set<String>

  /// - Parameter activeIdentities: returns the coordinator identities that have shards on this node.
  init(activeIdentities: @escaping () -> Set<String>) { self.activeIdentities = activeIdentities }

  func knows(_ identity: String) -> Bool { table[identity] != nil }

  func isReplaced(_ sender: ShardSender) -> Bool { table.successor(of: sender) != nil }

  /// Throws a 409 problem if another process has replaced `sender`.
  func admit(_ sender: ShardSender) throws(Problem) {
    guard let holder = table.successor(of: sender) else { return }
    let cause =
      sender.epoch < holder.epoch
      ? "epoch \(sender.epoch) is older than \(holder.epoch)" : "another process has epoch \(holder.epoch)"
    var problem = TaskQuery.conflict("The coordinator '\(sender.name)' was replaced: \(cause).")
    problem.headers.add(ShardResponseHeader.epoch, String(holder.epoch))
    problem.headers.add(ShardResponseHeader.term, String(holder.token, radix: 16))
    throw problem
  }

  /// Records a sender that passed `admit` as the holder of the claim.
  ///
  /// - Parameter durableBytes: by batch ID, the durable length of the batch's results log in the sender's journal.
  func record(_ sender: ShardSender, durableBytes: [UUIDv7: Int] = [:]) {
    table.recordHolder(sender, live: activeIdentities())
    for (batch, bytes) in durableBytes { table.recordProgress(durableBytes: bytes, of: batch, from: sender) }
  }

  /// Handles `GET /claims`. With `?probe=true`, also checks whether the process that holds the claim is still running.
  ///
  /// - Parameter gate: returns the node's rate limiter for a coordinator identity, if any. The rate limiter has a long
  ///   poll open with that coordinator, which the liveness check uses.
  func inspect(_ exchange: HTTPExchange, gate: (String) -> CoordinatorGate?) {
    let identity = exchange.request.query["coordinator"] ?? ""
    let respond = { [self] (isHolderAlive: Bool) in
      var record = table.record(of: identity)
      record.isHolderAlive = isHolderAlive
      if exchange.isOpen { exchange.respond(json: record.bytes) }
    }
    let probe = exchange.request.query["probe"] ?? "false"
    guard probe == "true" || probe == "false" else {
      return exchange.respond(TaskQuery.invalidParameter("probe", probe, "true or false"))
    }
    if probe == "true", let gate = gate(identity) { gate.probe(respond) } else { respond(false) }
  }

  /// Handles `POST /claims`, a compare-and-set that transfers the claim to the requesting process.
  func claim(_ exchange: HTTPExchange) {
    do throws(Problem) {
      let request = try TaskQuery.read { () throws(QueryParameterError) in try ClaimRequest(exchange.request.query) }
      guard table.claim(request, live: activeIdentities()) else {
        throw TaskQuery.conflict("The epoch is too low, or the record has changed since revision \(request.revision).")
      }
      exchange.respond(status: 204)
    } catch {
      exchange.respond(error)
    }
  }
}
