import Batch
import Clockwork
import Loop

/// Cancels and deletes the segments of a dropped (deleted) queue. A queue is a chain of batches, called segments.
///
/// After a crash, the next coordinator must finish the removal, but the journal has no separate record of a drop.
/// Instead, it recognizes a dropped queue by its segments: the newest is cancelled, and none is open. Only a drop
/// leaves a queue in that state. The newest segment is deleted last, so that this evidence lasts until the end.
///
/// Guarded by: the loop's thread.
final class QueueRemoval {
  enum Progress {
    /// The cancellations are durable, so a restarted coordinator would finish the removal.
    case durable
    case complete
  }

  private let queue: QueueRecord
  private let registry: BatchRegistry
  private let controller: BatchController
  private let loop: EventLoop
  private let report: (Progress) -> Void
  private var deletionsInProgress = 0

  init(
    _ queue: QueueRecord, _ registry: BatchRegistry, _ controller: BatchController, on loop: EventLoop,
    _ report: @escaping (Progress) -> Void
  ) {
    self.queue = queue
    self.registry = registry
    self.controller = controller
    self.loop = loop
    self.report = report
  }

  func start() {
    let segments = queue.unfinished
    var remaining = segments.count
    for segment in segments {
      controller.cancel(segment) { [report] in
        remaining -= 1
        if remaining == 0 { report(.durable) }
      }
    }
    proceed()
  }

  /// Deletes a bounded number of finished segments.
  func proceed() {
    guard deletionsInProgress == 0 else { return }
    let segments = queue.chain.segments
    // The newest segment is deleted only when no other one remains.
    let candidates = segments.count == 1 ? segments[...] : segments.dropLast()
    let finished = Array(candidates.lazy.filter { $0.end != nil }.prefix(CoordinatorLimits.maxDeletionsPerTurn))
    deletionsInProgress = finished.count
    for segment in finished { registry.remove(segment.id) { [self] in deleted() } }
  }

  private func deleted() {
    deletionsInProgress -= 1
    guard deletionsInProgress == 0 else { return }
    guard !queue.chain.segments.isEmpty else { return report(.complete) }
    loop.schedule(after: .zero) { [self] in proceed() }
  }
}
