import Batch
import Clockwork
import Messages

/// Short outages cost only time:
/// - An outage shorter than the grace period leaves no task unknown that a living node has received, or that
///   a coordinator had journaled as sent to it when it crashed.
/// - However long a coordinator is down, a task that has finished on a living node gets its result.
/// - No task is rejected unless a node's process has ended.
struct GraceChecker {
  private struct Delivery {
    let node: Int
    let at: Instant
    var isReceived = true
    var isRetained = false
  }

  private struct Link: Hashable {
    let seat: Int
    let node: Int
  }

  /// The times in which one link was down.
  private struct Downtime {
    private var latest: (since: Instant, until: Instant?)?
    private var lastLongEnd: Instant?

    mutating func observe(isDown: Bool, at now: Instant) {
      guard isDown != (latest != nil && latest?.until == nil) else { return }
      if isDown {
        let resumes = latest?.until.map { now - $0 < GraceChecker.recovery } ?? false
        latest = (resumes ? latest?.since ?? now : now, nil)
      } else {
        if isLong(at: now) { lastLongEnd = now }
        latest?.until = now
      }
    }

    func wasLong(after time: Instant, at now: Instant) -> Bool {
      isLong(at: now) || lastLongEnd.map { $0 >= time } ?? false
    }

    private func isLong(at now: Instant) -> Bool {
      guard let latest, latest.until == nil else { return false }
      return now - latest.since >= GraceChecker.shortOutage
    }
  }

  /// The manual's 60 s, of which the members need a few to reconnect.
  private static let shortOutage = Duration.seconds(55)
  /// Outages that are closer together count as one, because no connection may have been made in between.
  private static let recovery = Duration.seconds(15)

  private(set) var failures: [Finding] = []
  private var deliveries: [BatchTask: Delivery] = [:]
  private var partitions: [Link: Downtime] = [:]
  /// Partitions, and the times without a coordinator.
  private var outages: [Link: Downtime] = [:]
  private var hasProcessEnded = false

  mutating func observe(seat: Int, isUp: Bool, node: Int, isCut: Bool, at now: Instant) {
    partitions[Link(seat: seat, node: node), default: Downtime()].observe(isDown: isCut, at: now)
    outages[Link(seat: seat, node: node), default: Downtime()].observe(isDown: isCut || !isUp, at: now)
  }

  mutating func received(_ run: VirtualRun) {
    deliveries[BatchTask(batch: run.batch, index: run.index)] = Delivery(node: run.node, at: run.arrivedAt)
  }

  /// A coordinator starts with the task journaled as sent to a process that lives and has not got it.
  mutating func undelivered(_ index: Int, of batch: Int, to node: Int) {
    deliveries[BatchTask(batch: batch, index: index)] = Delivery(node: node, at: .zero, isReceived: false)
  }

  /// A documented exception: a corrupt journal may have lost a later intent, so non-delivery proves nothing.
  mutating func corrupted(_ batch: Int) {
    deliveries = deliveries.filter { $0.key.batch != batch || $0.value.isReceived }
  }

  /// The attempt has ended without being cancelled while it ran, on a node that retains results.
  mutating func retained(_ run: VirtualRun) {
    deliveries[BatchTask(batch: run.batch, index: run.index)]?.isRetained = true
  }

  /// The tasks are sent anew, or their node's response was corrupted: what a node has of them no longer counts.
  mutating func forget(_ shard: Shard, of batch: Int) {
    for entry in shard.entries { deliveries[BatchTask(batch: batch, index: Int(entry.index))] = nil }
  }

  mutating func processEnded(on node: Int) {
    hasProcessEnded = true
    deliveries = deliveries.filter { $0.value.node != node }
  }

  mutating func ended(_ end: TaskEnd, of batch: VirtualBatch, at now: Instant) {
    if case .failure(.rejected, _) = end.detail, !hasProcessEnded {
      complain("is rejected at \(now.text), and no node has gone down", end, batch)
    }
    // A task that is cancelled, by its submitter or its deadline, may be interrupted after it has acted.
    guard end.status == .unknown, !batch.cancelWanted, batch.tasks[end.index].traits.deadline == 0,
      let delivery = deliveries[BatchTask(batch: batch.number, index: end.index)]
    else { return }
    let downtime = (delivery.isRetained ? partitions : outages)[Link(seat: batch.seat, node: delivery.node)]
    guard downtime?.wasLong(after: delivery.at, at: now) != true else { return }
    complain(
      "is unknown at \(now.text), though n\(delivery.node) lives and was never out of reach for long", end, batch)
  }

  private mutating func complain(_ text: String, _ end: TaskEnd, _ batch: VirtualBatch) {
    guard failures.count < 3 else { return }
    failures.append(Finding(checker: "grace", text: "task \(end.index) of batch \(batch.number) \(text)"))
  }
}
