import Batch
import Clockwork
import Messages

/// Checks that short outages cause only delays. The grace period is how long a node and its coordinator wait for each
/// other after losing contact. A `seat` is the index of a coordinator.
///
/// - After an outage shorter than the grace period, a task must not end as `unknown` if a live node had received it.
///   The same holds if the coordinator journaled the task as sent and crashed before sending it, because the node can
///   prove that the task never arrived.
/// - However long a coordinator is down, a task that has finished on a live node gets its result.
/// - However long a coordinator's process is gone from a machine that responds, no task ends as `unknown` that would
///   have finished within its timeout.
/// - A task that ends as `unknown` has stopped, unless its client has cancelled it.
/// - No task ends with the error `rejected` unless a node's process has ended.
struct GraceChecker {
  /// The latest send of a task to a node.
  private struct Delivery {
    let node: Int
    let at: Instant
    /// False if the task was journaled as sent, but never reached the node.
    var isReceived = true
    /// Whether the attempt has ended and the node retains its result.
    var isRetained = false
  }

  private struct Link: Hashable {
    let seat: Int
    let node: Int
  }

  /// Tracks when the link between a coordinator and a node was down.
  private struct Downtime {
    /// The latest outage. `until` is nil while it lasts.
    private var latest: (since: Instant, until: Instant?)?
    /// When the latest long outage ended.
    private var lastLongEnd: Instant?

    mutating func observe(isDown: Bool, at now: Instant) {
      // Only a change between up and down matters. The link was down until now if the latest outage has no end.
      guard isDown != (latest != nil && latest?.until == nil) else { return }
      if isDown {
        let continuesLastOutage = latest?.until.map { now - $0 < GraceChecker.minGapBetweenOutages } ?? false
        latest = (continuesLastOutage ? latest?.since ?? now : now, nil)
      } else {
        if isLong(at: now) { lastLongEnd = now }
        latest?.until = now
      }
    }

    /// Whether a long outage is in progress, or has ended at or after `time`.
    func wasLong(after time: Instant, at now: Instant) -> Bool {
      isLong(at: now) || lastLongEnd.map { $0 >= time } ?? false
    }

    private func isLong(at now: Instant) -> Bool {
      guard let latest, latest.until == nil else { return false }
      return now - latest.since >= GraceChecker.maxShortOutage
    }
  }

  /// The documented grace period of 60 s, minus a few seconds for reconnecting.
  private static let maxShortOutage = Duration.seconds(55)
  /// Outages that are closer together than this count as one, because no connection may have been made in between.
  private static let minGapBetweenOutages = Duration.seconds(15)

  private(set) var failures: [Finding] = []
  private var deliveries: [BatchTask: Delivery] = [:]
  private var partitions: [Link: Downtime] = [:]
  /// Downtime from either a partition or a coordinator's machine without power.
  private var outages: [Link: Downtime] = [:]
  private var hasProcessEnded = false

  /// Records whether the coordinator's machine is off, and whether the node is partitioned from it (`isCut`).
  mutating func observe(seat: Int, isHostOff: Bool, node: Int, isCut: Bool, at now: Instant) {
    partitions[Link(seat: seat, node: node), default: Downtime()].observe(isDown: isCut, at: now)
    outages[Link(seat: seat, node: node), default: Downtime()].observe(isDown: isCut || isHostOff, at: now)
  }

  mutating func received(_ run: VirtualRun) {
    deliveries[BatchTask(batch: run.batch, index: run.index)] = Delivery(node: run.node, at: run.arrivedAt)
  }

  /// Records that a coordinator starts with the task journaled as sent to a live node process that never received it.
  mutating func undelivered(_ index: Int, of batch: Int, to node: Int) {
    deliveries[BatchTask(batch: batch, index: index)] = Delivery(node: node, at: .zero, isReceived: false)
  }

  /// Records a documented exception: a corrupt journal may have lost the record of a later send, so proof that one send
  /// was not delivered does not show that the task never ran.
  mutating func corrupted(_ batch: Int) {
    deliveries = deliveries.filter { $0.key.batch != batch || $0.value.isReceived }
  }

  /// Records that an attempt has ended, without being interrupted by a cancellation, on a node that retains results.
  mutating func retained(_ run: VirtualRun) {
    deliveries[BatchTask(batch: run.batch, index: run.index)]?.isRetained = true
  }

  /// Records that an attempt is stopped after more than its timeout.
  mutating func timedOut(_ run: VirtualRun) { deliveries[BatchTask(batch: run.batch, index: run.index)] = nil }

  /// Forgets earlier deliveries of the shard's tasks, because they are being sent again or the node's response was
  /// corrupted.
  mutating func forget(_ shard: Shard, of batch: Int) {
    for entry in shard.entries { deliveries[BatchTask(batch: batch, index: Int(entry.index))] = nil }
  }

  mutating func processEnded(on node: Int) {
    hasProcessEnded = true
    deliveries = deliveries.filter { $0.value.node != node }
  }

  /// - Parameter isRunning: whether a node still has an attempt of the task.
  mutating func ended(_ result: TaskEnd, of batch: VirtualBatch, isRunning: Bool, at now: Instant) {
    if case .failure(.rejected, _) = result.detail, !hasProcessEnded {
      reportViolation("is rejected at \(now.text), and no node has gone down", result, batch)
    }
    guard result.status == .unknown, !batch.isCancelRequested,
      let delivery = deliveries[BatchTask(batch: batch.number, index: result.index)]
    else { return }
    if isRunning { reportViolation("is unknown at \(now.text), but n\(delivery.node) still runs it", result, batch) }
    // A task that its deadline cancels may be interrupted after a side effect, so it may end as `unknown`.
    guard batch.tasks[result.index].traits.deadline == 0 else { return }
    // A retained result survives any coordinator downtime, so only a long partition excuses its loss.
    let downtime = (delivery.isRetained ? partitions : outages)[Link(seat: batch.seat, node: delivery.node)]
    guard downtime?.wasLong(after: delivery.at, at: now) != true else { return }
    reportViolation(
      "is unknown at \(now.text), though n\(delivery.node) lives and was never out of reach for long", result, batch)
  }

  private mutating func reportViolation(_ text: String, _ result: TaskEnd, _ batch: VirtualBatch) {
    guard failures.count < 3 else { return }
    failures.append(Finding(checker: "grace", text: "task \(result.index) of batch \(batch.number) \(text)"))
  }
}
