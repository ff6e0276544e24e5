import Batch
import Clockwork
import Messages

/// What nodes do with their shards.
extension BatchWorld {
  private static let stragglerFactor = 30
  private static let longestAttempt = Duration.seconds(20)

  mutating func take(_ shard: Shard, _ id: UUIDv7, on node: Int) {
    guard let batch = numbers[shard.batch] else { preconditionFailure("a shard of a batch that nobody submitted") }
    for entry in shard.entries {
      lastRun += 1
      let run = VirtualWorker.Run(
        shard: id, batch: batch, seat: batches[batch].seat, index: Int(entry.index),
        type: batches[batch].tasks[Int(entry.index)].type, host: batches[batch].tasks[Int(entry.index)].host,
        arrivedAt: now)
      workers[node].add(run, number: lastRun)
    }
    beginRuns(on: node)
  }

  private mutating func beginRuns(on node: Int) {
    while let number = workers[node].next(fault) { begin(number, on: node) }
  }

  private mutating func begin(_ number: Int, on node: Int) {
    guard let run = workers[node].runs[number] else { return }
    let task = batches[run.batch].tasks[run.index]
    let ending = ending(of: task)
    workers[node].begin(number, ending, at: now)
    let life = workers[node].life
    if case .unbegun = ending {
      heap.plan(.finishes(node, life: life, run: number), at: now)
      return
    }
    figures.attempts += 1
    checkers.fairness.began(run.seat)
    checkers.attempts.began(run.index, of: run.batch)
    checkers.losses.began(run.index, of: run.batch)
    checkers.wishes.begins(run.index, of: batches[run.batch], on: workers[node], at: now)
    checkers.repeats.begins(
      run.index, of: run.batch, isRepeatable: task.isRepeatable, on: workers[node].name, at: now)
    var lasts = task.duration * workers[node].slowness
    if happens(.straggles) { lasts = lasts * Self.stragglerFactor }
    lasts = min(lasts, Self.longestAttempt)
    if ending.acts { heap.plan(.acts(node, life: life, run: number), at: now + generator.jitter(upTo: lasts)) }
    heap.plan(.finishes(node, life: life, run: number), at: now + lasts)
  }

  private mutating func ending(of task: VirtualTask) -> VirtualWorker.Ending {
    func error(_ code: ErrorCode, retryable: Bool, acts: Bool, hasBegun: Bool = true) -> AttemptError {
      AttemptError(
        code: code, json: Array("{\"code\":\"\(code.rawValue)\"}".utf8)[...], isRetryable: retryable,
        mayHaveActed: acts, hasBegun: hasBegun)
    }
    if !isCalm, generator.happens(0.005) {
      return .unbegun(error(.internal, retryable: true, acts: false, hasBegun: false))
    }
    switch task.temper {
    case .good: return .ok
    case .shaky:
      var refusal = error(.httpStatus, retryable: true, acts: true)
      if !isCalm, generator.happens(0.2) { refusal.retryAfter = .seconds(Int.random(in: 1...5, using: &generator)) }
      return generator.happens(0.6) ? .error(refusal) : .ok
    case .unconnected: return generator.happens(0.6) ? .error(error(.connect, retryable: true, acts: false)) : .ok
    case .hopeless: return .error(error(.badArguments, retryable: false, acts: false))
    case .endless: return .error(error(.timeout, retryable: true, acts: true))
    case .poison: return .nodeDown
    }
  }

  mutating func finish(_ number: Int, on node: Int) {
    guard let run = workers[node].runs[number], case .running(let ending) = run.state else { return }
    if case .nodeDown = ending { return poison(node, run) }
    _ = workers[node].remove(number)
    let outcome: AttemptEnd.Outcome
    switch ending {
    case .ok: outcome = .ok(Array("{\"node\":\"\(workers[node].name)\",\"run\":\(number)}".utf8)[...])
    case .error(let error), .unbegun(let error): outcome = .error(error)
    case .nodeDown: return
    }
    if case .unbegun = ending {} else { noteEnd(of: run, hasActed: ending.acts) }
    report(run, outcome, by: node)
    beginRuns(on: node)
  }

  /// What became of it outside, whatever anybody is told.
  mutating func noteEnd(of run: VirtualWorker.Run, hasActed: Bool) {
    checkers.repeats.ends(run.index, of: run.batch, hasActed: hasActed)
    if hasActed { checkers.pools.acted(BatchTask(batch: run.batch, index: run.index), at: now) }
  }

  /// What a node has not begun goes back at once: it drains, or was asked for it.
  mutating func handBack(on node: Int, where isMeant: (VirtualWorker.Run) -> Bool = { _ in true }) {
    let error = AttemptError(
      code: .rejected, json: Array("{\"code\":\"rejected\"}".utf8)[...], isRetryable: true, mayHaveActed: false,
      hasBegun: false)
    let outcome = fault == .drainsInDoubt ? AttemptEnd.Outcome.cancelled(mayHaveActed: true) : .error(error)
    for (number, run) in workers[node].runs.sorted(by: { $0.key < $1.key }) {
      guard case .waiting = run.state, isMeant(run) else { continue }
      _ = workers[node].remove(number)
      report(run, outcome, by: node)
    }
  }

  /// Whoever asked for it, or nobody: the node is going down.
  mutating func cancelRun(_ number: Int, on node: Int) {
    guard let run = workers[node].remove(number) else { return }
    if case .running(let ending) = run.state {
      if case .unbegun = ending {} else { noteEnd(of: run, hasActed: run.hasActed) }
    }
    report(run, .cancelled(mayHaveActed: run.hasActed), by: node)
    beginRuns(on: node)
  }

  private mutating func report(_ run: VirtualWorker.Run, _ outcome: AttemptEnd.Outcome, by node: Int) {
    let waited = (max(run.beganAt, run.arrivedAt) - run.arrivedAt).inMilliseconds
    let lasted = run.beganAt > .zero ? (now - run.beganAt).inMilliseconds : 0
    let end = AttemptEnd(
      index: run.index, outcome: outcome, startedMilliseconds: waited, durationMilliseconds: lasted)
    tell(end, of: run.shard, on: node)
  }
}
