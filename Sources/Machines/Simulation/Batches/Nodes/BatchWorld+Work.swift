import Batch
import Clockwork
import Gate
import Messages

/// Simulates how nodes execute shards: queuing a run (an attempt) for each task, choosing its outcome, and reporting
/// its result. A run "acts" when it has an external side effect.
extension BatchWorld {
  /// How many times longer a straggler (a randomly slowed attempt) takes.
  private static let stragglerFactor = 30
  /// The limit to which slowness can extend an attempt.
  private static let maxSlowedDuration = Duration.seconds(20)
  /// The duration of an attempt whose request gets no response.
  private static let timeout = Duration.seconds(1)
  /// The duration of an attempt that fails because of the node defect `failsWork`.
  private static let quickFailure = Duration.milliseconds(1)

  /// Queues a run for each task of a shard that the node has accepted.
  mutating func startTasks(_ shard: Shard, _ id: UUIDv7, on node: Int) {
    guard let batch = batchNumbers[shard.batch] else { preconditionFailure("a shard of a batch that nobody submitted") }
    let owner = nodes[node].shards[id]?.owner ?? 0
    for entry in shard.entries {
      lastRun += 1
      let run = VirtualRun(
        number: lastRun, node: node, shard: id, owner: owner, batch: batches[batch], index: Int(entry.index),
        arrivedAt: now)
      nodes[node].add(run)
      checkers.grace.received(run)
      checkers.arrivals.received(run)
    }
    pickUpRuns(on: node)
  }

  /// Starts processing queued runs while the node has capacity.
  private mutating func pickUpRuns(on node: Int) {
    while let run = nodes[node].pickUp(fault, at: now) { proceed(run) }
  }

  /// Begins an attempt, and randomly chooses its outcome and duration.
  mutating func begin(_ run: VirtualRun) {
    let node = run.node
    let task = run.task
    run.ending = chooseEnding(of: task, on: node)
    run.beganAt = now
    if case .unbegun = run.ending { return }
    statistics.attempts += 1
    checkers.ejection.began(run, among: nodes, at: now)
    checkers.defects.began(run, on: nodes[node], at: now)
    checkers.fairness.began(run.seat)
    checkers.attempts.began(run.index, of: run.batch)
    checkers.losses.began(run.index, of: run.batch)
    checkers.constraints.begins(run.index, of: batches[run.batch], on: nodes[node], at: now)
    checkers.retryAfters.begins(run, life: nodes[node].life, at: now)
    checkers.repeats.begins(
      run.index, of: run.batch, isRepeatable: task.isRepeatable, on: nodes[node].name, at: now)
    withStartReporter(of: run.shard, on: node) { $0.tasksProgressed(at: $1) }
    var duration = task.duration * nodes[node].slowness
    if happens(.straggles) { duration = duration * Self.stragglerFactor }
    // The duration is divided evenly among the task's requests (`route` has one host for each).
    run.serviceTime = min(duration, max(task.duration, Self.maxSlowedDuration)) / max(1, task.route.count)
    if case .hang = run.ending { run.serviceTime = Self.timeout }
    if nodes[node].defect == .failsWork, task.route.isEmpty { run.serviceTime = Self.quickFailure }
    checkers.suspension.began(run, on: nodes[node], at: now)
  }

  /// Chooses an attempt's outcome from the node's defect, if any, and the task's behavior. Once all faults have ended
  /// (`haveFaultsEnded`), there are no internal errors and no `Retry-After` headers.
  private mutating func chooseEnding(of task: VirtualTask, on node: Int) -> VirtualRun.Ending {
    if !haveFaultsEnded, generator.happens(0.005) {
      // Occasionally the node fails to begin a task at all.
      return .unbegun(.virtual(.internal, retryable: true, acts: false, hasBegun: false))
    }
    if let ending = nodes[node].defectEnding(of: task, fault) { return ending }
    switch task.behavior {
    case .good: return .ok
    case .shaky:
      // `acts` marks an error that comes after a side effect.
      var refusal = AttemptError.virtual(.httpStatus, retryable: true, acts: true)
      if !haveFaultsEnded, generator.happens(0.2) {
        refusal.retryAfter = .seconds(Int.random(in: 1...5, using: &generator))
      }
      return generator.happens(0.6) ? .error(refusal) : .ok
    case .unconnected: return generator.happens(0.6) ? .error(.virtual(.connect, retryable: true, acts: false)) : .ok
    case .hopeless: return .error(.virtual(.badArguments, retryable: false, acts: false))
    case .endless: return .error(.virtual(.timeout, retryable: true, acts: true))
    case .poison: return .nodeDown
    }
  }

  /// Ends a run with the outcome that `begin` chose. A `.nodeDown` outcome crashes the node instead.
  mutating func finish(_ run: VirtualRun) {
    let outcome: AttemptResult.Outcome
    switch run.ending {
    case .ok: outcome = .ok(Array("{\"node\":\"\(nodes[run.node].name)\",\"run\":\(run.number)}".utf8)[...])
    case .error(let error), .hang(let error), .unbegun(let error): outcome = .error(error)
    case .nodeDown: return poison(run)
    case nil: preconditionFailure("an attempt finishes that has not begun")
    }
    run.hasActed = run.ending?.acts == true
    end(run, outcome)
    pickUpRuns(on: run.node)
  }

  /// Informs the checkers of the run's actual side effects, regardless of what the node reports to the coordinator.
  mutating func recordSideEffects(of run: VirtualRun) {
    checkers.arrivals.ended(run, at: now)
    guard run.hasBegun else { return }
    if case .unbegun = run.ending { return }
    checkers.repeats.ends(run.index, of: run.batch, hasActed: run.hasActed)
    if run.hasActed { checkers.pools.acted(BatchTask(batch: run.batch, index: run.index), at: now) }
  }

  /// Immediately returns the matching runs that have not begun to the coordinator, because the node is draining or was
  /// asked to return them.
  mutating func handBack(on node: Int, where matches: (VirtualRun) -> Bool = { _ in true }) {
    let error = AttemptError(
      code: .rejected, json: Array("{\"code\":\"rejected\"}".utf8)[...], isRetryable: true, mayHaveActed: false,
      hasBegun: false)
    // The injected bug `drainsInDoubt` reports that these unstarted tasks may have had side effects.
    let outcome = fault == .drainsInDoubt ? AttemptResult.Outcome.cancelled(mayHaveActed: true) : .error(error)
    for run in nodes[node].sortedRuns where !run.hasBegun && matches(run) { end(run, outcome) }
    pickUpRuns(on: node)
  }

  mutating func cancelRuns(on node: Int, where matches: (VirtualRun) -> Bool = { _ in true }) {
    for run in nodes[node].sortedRuns where matches(run) { end(run, .cancelled(mayHaveActed: run.hasActed)) }
    pickUpRuns(on: node)
  }

  /// Removes a run from its node, and sends its result to the coordinator.
  private mutating func end(_ run: VirtualRun, _ outcome: AttemptResult.Outcome) {
    nodes[run.node].remove(run)
    releaseSlots(of: run)
    recordSideEffects(of: run)
    let isInterrupted = if case .cancelled = outcome { run.hasBegun } else { false }
    if !isInterrupted { checkers.grace.retained(run) }
    let began = run.beganAt ?? run.arrivedAt
    var result = AttemptResult(
      index: run.index, outcome: outcome, startedMilliseconds: (began - run.arrivedAt).inMilliseconds,
      durationMilliseconds: run.beganAt.map { (now - $0).inMilliseconds } ?? 0,
      heldMilliseconds: max(.zero, began - (run.pickedUpAt ?? began)).inMilliseconds)
    // In a crawl, a successful task reports child tasks to add to its batch.
    if case .ok = outcome { result.additions = additions(of: run) }
    sendResult(result, of: run.shard, on: run.node)
  }
}
