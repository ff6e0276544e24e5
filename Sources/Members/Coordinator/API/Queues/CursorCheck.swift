import Batch
import Clockwork
import Net

/// Compares a cursor from an earlier coordinator with the results that it has read last. After a restore or a lost
/// commit, other results have their `seq`, and the cursor would skip them.
///
/// Guarded by: the loop's thread.
struct CursorCheck {
  let queue: QueueRecord
  let book: BatchBook

  func verify(_ cursor: QueueCursor, _ completion: @escaping (Result<QueueCursor, Problem>) -> Void) {
    let (marks, verified) = queue.chain.verification(of: cursor)
    verify(marks[...]) { completion($0.map { .failure($0) } ?? .success(verified)) }
  }

  private func verify(_ marks: ArraySlice<QueueChain.Mark>, _ completion: @escaping (Problem?) -> Void) {
    guard let mark = marks.first else { return completion(nil) }
    let proceed = { verify(marks.dropFirst(), completion) }
    // The chain reports a segment that was deleted meanwhile.
    let readFailed = { book.isThere(mark.segment) ? completion(.unreadable) : proceed() }
    book.find(mark.segment) { segment in
      guard let segment else { return readFailed() }
      segment.journal.readResults(after: mark.seq - 1, through: mark.seq, upTo: 1) { read in
        guard case .success(let lines) = read else { return readFailed() }
        // A corrupt record proves nothing.
        guard let line = lines.first, segment.journal.lostResults[mark.seq] == nil else { return proceed() }
        mark.matches(line.bytes) ? proceed() : completion(QueueProblem.cursor(.foreign, of: queue))
      }
    }
  }
}
