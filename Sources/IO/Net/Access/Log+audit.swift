package import Loop

/// The kinds of API request that the audit log records. The raw values appear in the log, where operators search for
/// them, so they must not change.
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
  case forgetCursor = "forget_cursor"
  case dropQueue = "drop_queue"
  case retryDeadLetters = "retry_dead_letters"
  case discardDeadLetters = "discard_dead_letters"
  case pauseSchedule = "pause_schedule"
  case resumeSchedule = "resume_schedule"
  case changeSchedule = "change_schedule"
  case dropSchedule = "drop_schedule"
  case changeKeys = "change_keys"
  case drain, takeover, backup
}

extension Log {
  /// Writes an audit log entry that records who made a request. Call it once the request has passed its checks, so that
  /// rejected requests are not logged.
  ///
  /// - Parameters:
  ///   - target: the object that the action applies to, such as a batch ID or a queue name.
  ///   - detail: additional information, which must not contain credentials.
  package func audit(_ action: AuditAction, _ target: String, detail: String? = nil, by exchange: HTTPExchange) {
    audit(action, target, detail: detail, by: exchange.caller, at: exchange.peer)
  }

  /// Writes an audit log entry like the overload above, but takes the client's identity and address instead of an
  /// `HTTPExchange`.
  ///
  /// - Parameter caller: the authenticated client, or nil if this server does not require authentication.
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
