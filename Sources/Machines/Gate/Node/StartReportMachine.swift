package import Clockwork
package import Messages

/// Decides when a shard reports to its coordinator which of its tasks are held (have not started yet).
///
/// The tasks wait in a queue, from which the node's event loops pick them up. Once the loops have done so, a first
/// report confirms that the shard was accepted. Later reports are sent only for changes that the coordinator cannot
/// infer from results.
///
/// This runs for every shard and task, so it has no array of effects. A method that returns an `Instant` asks for a
/// wakeup at that time, which replaces the previous one. The caller then calls `wake`, lists the held tasks, sends
/// their `report`, and calls `conclude`.
package struct StartReportMachine: Sendable {
  /// The outcome of a report.
  package enum Delivery { case unneeded, sent, congested }

  /// The held tasks as the coordinator knows them, by task index; nil until the first report is sent.
  private var reported: [Int: HoldReason]?
  /// When the wakeup is due, or `distantFuture` if no report is scheduled.
  private var nextReportAt = Instant.distantFuture
  /// Whether the coordinator waits for tasks to start before it sends more, as it does for tasks that are unsafe to run
  /// twice.
  package var isUrgent = false

  package init() {}

  /// Starts reporting to a coordinator that has just attached to the shard.
  ///
  /// - Parameter isPickedUp: whether the event loops have picked up all tasks that they were given.
  package mutating func begin(isPickedUp: Bool, at now: Instant) -> Instant? {
    reported = nil
    // Until the event loops have picked up the tasks, the wakeup is only a fallback for `tasksProgressed`.
    return schedule(isPickedUp ? now : now + GateLimits.heldReportInterval)
  }

  /// Call when the event loops have picked up all tasks that they were given. In urgent mode, also call it when the
  /// first task starts after a report.
  package mutating func tasksProgressed(at now: Instant) -> Instant? {
    guard let reported else { return schedule(now) }
    return isUrgent && !reported.isEmpty ? schedule(now + GateLimits.startReportDelay) : nil
  }

  /// Forgets a finished task without a report, because its result shows the coordinator that it is no longer held.
  package mutating func taskEnded(_ index: Int) { if reported?.isEmpty == false { reported?[index] = nil } }

  /// Returns whether a report is due, which is false for a wakeup that has been replaced.
  package mutating func wake(at now: Instant) -> Bool {
    guard nextReportAt <= now else { return false }
    nextReportAt = .distantFuture
    return true
  }

  /// Returns the first report, or a later one if the held tasks or their reasons have changed. Otherwise returns nil.
  package func report(of held: [HeldTask]) -> [HeldTask]? {
    guard held.count != reported?.count || held.contains(where: { reported?[$0.index] != $0.reason }) else {
      return nil
    }
    return HoldReason.allCases.flatMap { reason in held.filter { $0.reason == reason }.sorted { $0.index < $1.index } }
  }

  package mutating func conclude(_ held: [HeldTask], _ delivery: Delivery, at now: Instant) -> Instant? {
    switch delivery {
    case .unneeded: break
    case .sent: reported = Dictionary(uniqueKeysWithValues: held.lazy.map { ($0.index, $0.reason) })
    case .congested: return schedule(now + GateLimits.heldReportDelay)
    }
    return held.isEmpty ? nil : schedule(now + GateLimits.heldReportInterval)
  }

  /// Schedules a report, unless an earlier one is already scheduled.
  private mutating func schedule(_ due: Instant) -> Instant? {
    guard due < nextReportAt else { return nil }
    nextReportAt = due
    return due
  }
}
