internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// The gate and the policies of a task that runs in another process. Unlike a `TaskPass`, any loop can use it.
struct GateContext: Sendable {
  let task: TaskPolicy
  let policy: ShardPolicy

  var gate: SharedGate { policy.gate }

  /// The same gate, for a request that belongs to no task or batch.
  var withoutTask: GateContext { GateContext(policy: ShardPolicy(gate: gate, enforcesLimits: policy.enforcesLimits)) }

  /// The time that is left of a `Retry-After` on the task's key.
  var remainingPause: Duration? {
    guard task.isKeyed, let key = task.key else { return nil }
    let left = gate.read { $0.pausedUntil(key) } - MonotonicClock.now
    return left > .zero ? left : nil
  }

  func pauseKey(for length: Duration) { if task.isKeyed, let key = task.key { pause(key, for: length) } }

  func pause(_ key: TaskKey, for length: Duration) {
    gate.update { $0.pause(key, until: $1 + min(length, Limits.longestKeyPause), at: $1, into: &$2) }
  }

  /// All tasks have the same `order`, so requests take turns: the oldest pollers must not get every permit.
  func terms(of request: PermitRequest) -> Claim.Terms {
    Claim.Terms(
      limit: policy.limit(of: task, at: request.host, within: request.limit),
      priority: policy.priority(of: task) + TaskPass.runningBoost, timeoutSeconds: request.timeoutSeconds)
  }
}

extension GateContext {
  /// For requests that belong to no coordinator. Their limits hold among the users of this value.
  static func standalone(on loop: EventLoop) -> GateContext {
    GateContext(policy: ShardPolicy(gate: .standalone(on: loop), enforcesLimits: true))
  }

  private init(policy: ShardPolicy) {
    self.init(task: TaskPolicy(key: nil, host: nil, limit: nil, priority: 0), policy: policy)
  }
}
