package import Loop

/// A request that the audit log records. Operators search for the raw values, so they must not change.
package enum AuditAction: String {
  case cancelBatch = "cancel_batch"
  case purgeBatch = "purge_batch"
  case pauseBatch = "pause_batch"
  case resumeBatch = "resume_batch"
  case changeBatch = "change_batch"
  case closeBatch = "close_batch"
  case retryBatch = "retry_batch"
  case cancelTasks = "cancel_tasks"
  case cancelTask = "cancel_task"
  case cancelShard = "cancel_shard"
  case closePool = "close_pool"
  case dropPool = "drop_pool"
  case pauseQueue = "pause_queue"
  case resumeQueue = "resume_queue"
  case changeQueue = "change_queue"
  case purgeQueue = "purge_queue"
  case dropQueue = "drop_queue"
  case retryDeadLetters = "retry_dead_letters"
  case discardDeadLetters = "discard_dead_letters"
  case changeKeys = "change_keys"
  case drain, takeover, backup
}

extension Log {
  /// Records who made a request. Call it once the request has passed its checks, so that no rejected one appears.
  ///
  /// - Parameter detail: must not contain credentials.
  package func audit(_ action: AuditAction, _ target: String, detail: String? = nil, by exchange: HTTPExchange) {
    audit(action, target, detail: detail, by: exchange.caller, at: exchange.peer)
  }

  /// - Parameter caller: nil at an unauthenticated member.
  package func audit(
    _ action: AuditAction, _ target: String, detail: String? = nil, by caller: Caller?, at peer: SocketAddress
  ) {
    let action = action.rawValue
    let user = caller?.name ?? "anonymous"
    let auth = caller.map { $0.hasToken ? "token" : "certificate" } ?? "none"
    guard let detail else {
      return info("audit", ["action": action, "target": target, "user": user, "auth": auth, "address": peer.ip])
    }
    info(
      "audit", ["action": action, "target": target, "user": user, "auth": auth, "address": peer.ip, "detail": detail])
  }
}
