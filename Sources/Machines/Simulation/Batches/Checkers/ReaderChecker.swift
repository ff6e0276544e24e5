import Batch
import Clockwork

/// Checks that acknowledgments and results that a client has seen are never lost or changed, however often the
/// coordinator crashes.
struct ReaderChecker {
  /// What clients have seen of one batch.
  private struct Seen {
    var isAccepted = false
    var isCancelled = false
    var hasEnded = false
    /// Result lines by `seq`, each as it was first seen.
    var lines: [Int: [UInt8]] = [:]
    /// The highest `seq` (result sequence number) read so far.
    var lastSeq = 0
  }

  private(set) var failures: [Finding] = []
  private var seen: [UUIDv7: Seen] = [:]
  private var batchByIdempotencyKey: [String: UUIDv7] = [:]

  mutating func accepted(_ id: UUIDv7, key: String, at now: Instant) {
    seen[id, default: Seen()].isAccepted = true
    let first = batchByIdempotencyKey[key] ?? id
    batchByIdempotencyKey[key] = first
    if first != id { reportViolation("a submission under \(key) was answered with a second batch at \(now.text)") }
  }

  /// Records that a client has received the acknowledgment of its cancellation.
  mutating func cancelAcknowledged(_ id: UUIDv7) { seen[id, default: Seen()].isCancelled = true }

  mutating func ended(_ id: UUIDv7) { seen[id, default: Seen()].hasEnded = true }

  /// Reads the batch's published results. Simulated clients read them without delay.
  ///
  /// - Returns: the lines that are new.
  mutating func read(_ batch: VirtualCoordinator.Batch, at now: Instant) -> [[UInt8]] {
    // Removed from the dictionary while it is modified, to avoid a copy-on-write of all lines.
    var view = seen.removeValue(forKey: batch.manifest.id) ?? Seen()
    var new: [[UInt8]] = []
    while view.lastSeq < batch.lastPublishedSeq {
      view.lastSeq += 1
      // A sequence number whose result was lost before any client saw it stays a permanent gap.
      guard let line = batch.lines[view.lastSeq] else { continue }
      view.lines[view.lastSeq] = line
      new.append(line)
    }
    seen[batch.manifest.id] = view
    return new
  }

  /// Checks the state that a restarted coordinator has recovered from its journal.
  mutating func restarted(_ coordinator: VirtualCoordinator, isCancelled: (UUIDv7) -> Bool, at now: Instant) {
    for (id, view) in seen.sorted(by: { $0.key < $1.key }) {
      guard let batch = coordinator.batches[id] else {
        if view.isAccepted || view.lastSeq > 0 {
          reportViolation("batch \(id.text) is gone after the start at \(now.text)")
        }
        continue
      }
      for (seq, line) in view.lines.sorted(by: { $0.key < $1.key }) where batch.lines[seq] != line {
        let what = batch.lines[seq] == nil ? "is gone" : "is another one"
        reportViolation("result \(seq) of batch \(batch.number) \(what) after the start at \(now.text)")
      }
      if view.hasEnded, batch.outcome == nil { reportViolation("batch \(batch.number) had ended before \(now.text)") }
      if view.isCancelled, batch.outcome == nil, !isCancelled(id) {
        reportViolation("the end of batch \(batch.number) was promised, and forgotten at \(now.text)")
      }
    }
  }

  private mutating func reportViolation(_ text: String) { failures.append(Finding(checker: "readers", text: text)) }
}
