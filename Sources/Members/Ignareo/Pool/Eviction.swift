internal import Clockwork
internal import Loop

/// Selects the tasks that a node stops on its own, as in a drain or without its coordinator. Every eviction includes
/// the tasks that have not started.
enum Eviction: Sendable {
  /// No task that has started.
  case unstarted
  /// The flows among `restartable`.
  case restartableFlows
  /// The tasks that can start again elsewhere. No other member knows a task that was registered with this node, so
  /// such a task cannot.
  case restartable
  case all

  /// Whether the eviction stops an attempt that has begun. Must be called on the attempt's loop.
  func includes(_ attempt: Attempt, _ run: TaskRun) -> Bool {
    switch self {
    case .unstarted: false
    case .restartableFlows: attempt.prepared.isFlow && Self.restartable.includes(attempt, run)
    case .restartable: attempt.index != nil && !attempt.isNonRestartable(run)
    case .all: true
    }
  }
}

/// The tasks that keep a stopping node running.
struct UnfinishedWork: Sendable {
  private(set) var tasks = 0
  /// When the last of the tasks that `Eviction.restartable` spares times out. A wait for a rate limit or a
  /// `Retry-After` postpones it.
  private(set) var lastTimeout = Instant.zero

  /// Asks each event loop about its attempts. Must be called on the pool's loop.
  init(in pool: TaskPool) async {
    var attempts: [[Attempt]] = pool.runners.map { _ in [] }
    for record in pool.registry.unfinished {
      if let task = record.checkedTask, record.isStartedDirectTask {
        let attemptsLeft = max(0, task.attempts - record.attemptsBegun) + (record.category == .running ? 1 : 0)
        lastTimeout = max(lastTimeout, pool.loop.now + (task.timeout + Limits.maxBackoff) * max(1, attemptsLeft))
      }
      switch record.state {
      case .running(let attempt), .waitingToStart(let attempt): attempts[attempt.runnerIndex].append(attempt)
      case .queued, .backingOff, .heldBack: tasks += 1
      case .stopping, .ended: break
      }
    }
    for (runner, attempts) in zip(pool.runners, attempts) where !attempts.isEmpty {
      let part = await runner.loop.spawn { UnfinishedWork(attempts, at: MonotonicClock.now) }.value
      tasks += part.tasks
      lastTimeout = max(lastTimeout, part.lastTimeout)
    }
  }

  private init(_ attempts: [Attempt], at now: Instant) {
    for attempt in attempts {
      switch attempt.phase {
      case .waiting, .starting, .held: tasks += 1
      case .running(let run, _, _):
        tasks += 1
        guard !Eviction.restartable.includes(attempt, run) else { continue }
        let remaining = run.shared.clock.timeout - run.shared.clock.reading(at: now)
        lastTimeout = max(lastTimeout, max(now, run.shared.resumesAt) + remaining)
      case .skipped, .cleaningUp, .abandoned, .finished: break
      }
    }
  }
}
