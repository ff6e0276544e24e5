import Batch
import Clockwork
import Net

/// User-facing text about fencing, which stops two coordinator processes with copies of the same data from using the
/// same nodes. `Standing` says whether this process may use the nodes.
///
/// Data is "in doubt" if another process may already have acted on it: run a batch, sent a webhook, or used the items
/// of a pool (a stored collection of task inputs).
extension Fence.Standing {
  /// The name shown in `/status` and in metrics.
  var name: String {
    switch self {
    case .checking: "checking"
    case .active: "active"
    case .stale: "stale"
    case .twin: "twin_active"
    case .deposed: "deposed"
    }
  }

  var logEvent: StaticString? {
    switch self {
    case .checking, .active: nil
    case .stale: "data_stale"
    case .twin: "twin_active"
    case .deposed: "coordinator_deposed"
    }
  }

  /// Explains the cause and the operator's options; nil if nothing is wrong.
  ///
  /// - Parameter isElected: whether the coordinator was elected from a group that shares a PostgreSQL journal.
  func detail(isElected: Bool) -> String? {
    switch self {
    case .checking, .active: nil
    case .stale(let node):
      "Node \(node) has worked for another copy of this coordinator's data, which may be newer, so this coordinator "
        + "has paused its batches and uses no node. Stop it and start the one with the newest data. If that is lost, "
        + "run `ignareo takeover` or resume a batch in doubt here, which takes the nodes over."
    case .twin(let node):
      "Node \(node) still works for a coordinator with a copy of the same data, so this one has paused its batches "
        + "and uses no node. Use the other one, or stop it and then run `ignareo takeover` here."
    case .deposed(let node) where isElected:
      "This coordinator was deposed: node \(node) follows a newer one. It sends no more tasks or webhooks, and becomes "
        + "a standby automatically."
    case .deposed(let node):
      "This coordinator was deposed: node \(node) follows a newer one with a copy of the same data. It sends no more "
        + "tasks or webhooks, and its data is stale. Stop it and use the newer one."
    }
  }

  /// Whether another coordinator is in charge, or may be.
  var isFenced: Bool { self != .checking && self != .active }

  /// The response to writes and to `/readyz` while `isFenced`.
  func refusal(isElected: Bool) -> Problem? {
    let title: String
    switch self {
    case .checking, .active: return nil
    case .stale: title = "The coordinator's data may be out of date"
    case .twin: title = "Another copy of this coordinator is active"
    case .deposed: title = "The coordinator was deposed"
    }
    return Problem(status: 503, code: name, title: title, detail: detail(isElected: isElected) ?? title, retryAfter: 10)
  }
}

/// The operator's options for webhooks and pools that are in doubt.
extension DataDoubt {
  static let webhookChoices = "`ignareo takeover` sends them, and so does resuming a batch in doubt"
  static let poolChoices = "`ignareo takeover --reuse-items` allows that; or delete the pool and add the unused items"
}

extension Problem {
  static func poolInDoubt(_ name: String) -> Problem {
    Problem(
      status: 409, code: "pool_in_doubt", title: "The pool's items may have been used",
      detail: "The pool \(name) comes from a copy of the data, so a new batch could use its items a second time. "
        + "\(DataDoubt.poolChoices).")
  }
}

/// The operator's options for a batch that is in doubt.
extension BatchDoubt {
  /// - Parameter resume: the command that resumes the batch or its queue.
  private static func choices(resume: String, cancel: String?, _ cause: Cause) -> String {
    let moved =
      ". If the whole directory was only moved, as to another disk, and no coordinator has run on the original or on "
      + "another copy since, `\(resume) --resend` repeats nothing"
    return "`\(resume)` ends its unfinished non-repeatable tasks as unknown and runs the others; with --resend it "
      + "sends them all, perhaps a second time" + (cancel.map { "; and `\($0)` sends none" } ?? "")
      + (cause == .restored ? moved : "")
  }

  static func choices(for id: String = "ID", _ cause: Cause) -> String {
    choices(resume: "ignareo resume \(id)", cancel: "ignareo cancel \(id)", cause)
  }

  func stopReason(of batch: BatchManifest) -> String {
    let choices =
      batch.kind.membership.map { Self.choices(resume: "ignareo queue \($0.name) resume", cancel: nil, cause) }
      ?? Self.choices(for: batch.id.text, cause)
    return "\(cause.text), so its unfinished tasks may have run already; \(choices)"
  }
}

extension BatchDoubt.Cause {
  var text: String {
    switch self {
    case .restored: "the data is a copy or was restored from a backup, or has lost commits in a database failover"
    case .stale: "the data is older than what a node has seen from this coordinator"
    case .twin: "another coordinator was active with a copy of the same data"
    }
  }
}
