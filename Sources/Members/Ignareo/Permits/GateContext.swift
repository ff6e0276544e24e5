internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// Gives a task that runs in another process access to the gate (the node's rate and concurrency limiter), together
/// with the task's limits and priority. The process asks for a permit before each HTTP request that it sends.
///
/// Unlike a `TaskPass`, which does this for in-process tasks, this value can be used on any event loop.
struct GateContext: Sendable {
  /// The task's own rate-limit key, limit and priority.
  let task: TaskPolicy
  /// The limits and priority that the coordinator set for the task's shard.
  let policy: ShardPolicy

  var gate: SharedGate { policy.gate }

  /// The same gate, for a request that belongs to no task or batch.
  var withoutTask: GateContext { GateContext(policy: ShardPolicy(gate: gate)) }

  /// The remaining time of a `Retry-After` pause on the task's rate-limit key.
  var remainingPause: Duration? {
    guard task.isKeyed, let key = task.key else { return nil }
    let remaining = gate.read { $0.pausedUntil(key) } - MonotonicClock.now
    return remaining > .zero ? remaining : nil
  }

  /// Pauses the task's rate-limit key, if the task was submitted with one.
  func pauseKey(for length: Duration) { if task.isKeyed, let key = task.key { pause(key, for: length) } }

  func pause(_ key: TaskKey, for length: Duration) {
    // The closure receives the gate's state, the current time and the list of effects to perform.
    gate.update { $0.pause(key, until: $1 + min(length, Limits.maxKeyPause), at: $1, into: &$2) }
  }

  /// Returns the limit and priority with which a request waits at the gate. `runningBoost` puts the request ahead of
  /// tasks that have sent nothing yet. The tie-breaker `Claim.Terms.order` keeps its default, so requests of equal
  /// priority take turns. If older tasks went first, long-running tasks that poll would get every permit.
  func terms(of request: PermitRequest) -> Claim.Terms {
    Claim.Terms(
      limit: policy.limit(of: task, at: request.host, within: request.limit),
      priority: policy.priority(of: task) + TaskPass.runningBoost, timeoutSeconds: request.timeoutSeconds)
  }
}

extension GateContext {
  /// Creates a context with its own gate, for requests that belong to no coordinator. Limits are enforced only among
  /// the users of the returned value.
  static func standalone(on loop: EventLoop) -> GateContext {
    GateContext(policy: ShardPolicy(gate: .standalone(on: loop)))
  }

  private init(policy: ShardPolicy) {
    self.init(task: TaskPolicy(key: nil, host: nil, limit: nil, priority: 0), policy: policy)
  }
}
