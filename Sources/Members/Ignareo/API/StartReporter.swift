internal import Clockwork
internal import Loop
internal import Messages

/// Decides when a shard reports to its coordinator which of its tasks are held (have not started yet).
///
/// The tasks wait in a queue, from which the node's event loops pick them up. Once the loops have done so, a first
/// report confirms that the shard was accepted. Later reports are sent only for changes that the coordinator cannot
/// infer from results.
///
/// Guarded by: the task pool's event loop.
final class StartReporter {
  private let loop: EventLoop
  /// The queue in which the shard's tasks wait to start.
  private let queue: StartGroup
  private let scan: () -> [HeldTask]?
  private let send: ([HeldTask]) -> Bool
  /// The held tasks as the coordinator knows them, by task index; nil until the first report is sent.
  @exclusivity(unchecked) private var reported: [Int: HoldReason]?
  private var timer: LoopTimer?
  /// When `timer` fires, or `distantFuture` if no report is scheduled.
  private var nextReportAt = Instant.distantFuture
  /// Whether the coordinator waits for tasks to start before it sends more, as it does for tasks that are unsafe to run
  /// twice.
  var isUrgent = false

  /// - Parameters:
  ///   - scan: returns the held tasks, or nil if no coordinator is attached to receive a report.
  ///   - send: sends a report, and returns false if the connection is congested.
  init(
    _ queue: StartGroup, on loop: EventLoop, scan: @escaping () -> [HeldTask]?, send: @escaping ([HeldTask]) -> Bool
  ) {
    self.queue = queue
    self.loop = loop
    self.scan = scan
    self.send = send
  }

  /// Starts reporting to a coordinator that has just attached to the shard.
  ///
  /// - Parameter acknowledges: whether to send a first report even if no task is held. False for an older coordinator,
  ///   which assumes that all tasks are running.
  func begin(acknowledges: Bool) {
    reported = acknowledges ? nil : [:]
    if acknowledges, queue.isPickedUp { return schedule(after: .zero) }
    // Until the event loops have picked up the tasks, this timer is only a fallback for `tasksProgressed()`.
    schedule(after: acknowledges ? Limits.heldReportInterval : Limits.heldReportDelay)
  }

  /// Called when the event loops have picked up all tasks that they were given. In urgent mode, it is also called when
  /// the first task starts after a report.
  func tasksProgressed() {
    guard let reported else { return schedule(after: .zero) }
    if isUrgent, !reported.isEmpty { schedule(after: Limits.startReportDelay) }
  }

  /// Forgets a finished task without a report, because its result shows the coordinator that it is no longer held.
  func taskEnded(_ index: Int) { if reported?.isEmpty == false { reported?[index] = nil } }

  func stop() {
    timer?.cancel()
    nextReportAt = .distantFuture
  }

  /// Schedules a report, unless an earlier one is already scheduled.
  private func schedule(after delay: Duration) {
    guard loop.now + delay < nextReportAt else { return }
    timer?.cancel()
    nextReportAt = loop.now + delay
    timer = loop.schedule(at: nextReportAt) { [weak self] in self?.report() }
  }

  private func report() {
    nextReportAt = .distantFuture
    // Subscribes to the next start before the scan, so that a task that starts during the scan is not missed.
    if isUrgent { queue.watchStarts() }
    guard let held = scan() else { return }
    // Sends the first report, or a later one if the held tasks or their reasons have changed.
    if held.count != reported?.count || held.contains(where: { reported?[$0.index] != $0.reason }) {
      let sorted = HoldReason.allCases.flatMap { reason in
        held.filter { $0.reason == reason }.sorted { $0.index < $1.index }
      }
      guard send(sorted) else { return schedule(after: Limits.heldReportDelay) }
      reported = Dictionary(uniqueKeysWithValues: held.lazy.map { ($0.index, $0.reason) })
    }
    if !held.isEmpty { schedule(after: Limits.heldReportInterval) }
  }
}
