import Batch
import Clockwork
import Net

/// Verifies that a consumer's cursor (its read position in a queue's results) is still valid after a coordinator
/// restart.
///
/// A queue is a chain of batches (segments), and `seq` is a result's sequence number in its segment. If the journal was
/// restored from a backup or lost a commit, a `seq` can be reused for a different result. A cursor issued before that
/// would then skip results that its consumer never read.
///
/// To detect this, a cursor carries the `seq` and a fingerprint of the last result that it read in a segment. That pair
/// is a mark. This check reads the result that is stored at each mark's `seq`, and compares the fingerprints.
///
/// Guarded by: the loop's thread.
struct CursorCheck {
  let queue: QueueRecord
  let registry: BatchRegistry

  func verify(_ cursor: QueueCursor, _ completion: @escaping (Result<QueueCursor, Problem>) -> Void) {
    let (marks, verified) = queue.chain.verification(of: cursor)
    verify(marks[...]) { completion($0.map { .failure($0) } ?? .success(verified)) }
  }

  private func verify(_ marks: ArraySlice<QueueChain.Mark>, _ completion: @escaping (Problem?) -> Void) {
    guard let mark = marks.first else { return completion(nil) }
    let proceed = { verify(marks.dropFirst(), completion) }
    // If the segment was deleted in the meantime, continue. `QueueChain` reports that when the cursor is used.
    let readFailed = { registry.contains(mark.segment) ? completion(.unreadable) : proceed() }
    registry.find(mark.segment) { segment in
      guard let segment else { return readFailed() }
      segment.journal.readResults(after: mark.seq - 1, through: mark.seq, upTo: 1) { read in
        guard case .success(let lines) = read else { return readFailed() }
        // A missing or corrupt record cannot show that the cursor is wrong.
        guard let line = lines.first, segment.journal.lostResults[mark.seq] == nil else { return proceed() }
        // On a mismatch, the cursor refers to results that this queue does not have.
        mark.matches(line.bytes) ? proceed() : completion(QueueProblem.cursor(.foreign, of: queue))
      }
    }
  }
}
