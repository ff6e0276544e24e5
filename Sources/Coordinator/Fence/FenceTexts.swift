import Batch
import Net

/// What operators and clients read about fencing.
extension Fence.Standing {
  /// In `/status` and the metrics.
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

  /// The cause and the choices; nil if nothing is wrong.
  var detail: String? {
    switch self {
    case .checking, .active: nil
    case .stale(let node):
      "Node \(node) has worked for another copy of this coordinator's data, which may be newer, so this coordinator "
        + "has paused its batches and uses no node. Stop it and start the one with the newest data. If that is lost, "
        + "resume or submit a batch here, which takes the nodes over."
    case .twin(let node):
      "Another coordinator with a copy of the same data is active on node \(node), so this one has paused its batches "
        + "and uses no node. Use the other one, or stop it and then resume the batches here."
    case .deposed(let node):
      "This coordinator was deposed: node \(node) obeys a newer one with a copy of the same data. It sends no more "
        + "tasks or webhooks, and its data is stale. Stop it and use the newer one."
    }
  }

  /// The response to writes and to `/readyz` while another coordinator is in charge.
  var refusal: Problem? {
    let title: String
    switch self {
    case .checking, .active, .stale: return nil
    case .twin: title = "Another copy of this coordinator is active"
    case .deposed: title = "The coordinator was deposed"
    }
    return Problem(status: 503, code: name, title: title, detail: detail ?? title, retryAfter: 10)
  }
}

extension BatchDoubt {
  static let choices =
    "`ignareo resume ID` ends its unfinished non-repeatable tasks as unknown and runs the others, "
    + "`ignareo resume ID --resend` sends them all, and `ignareo cancel ID` sends none"

  var stopReason: String { "\(cause.text), so its unfinished tasks may have run already; \(Self.choices)" }
}

extension BatchDoubt.Cause {
  var text: String {
    switch self {
    case .restored: "the data was restored from a backup"
    case .stale: "the data is older than what a node has seen from this coordinator"
    case .twin: "another coordinator was active with a copy of the same data"
    }
  }
}
