import Batch
import Net

/// Reads a batch's results for one response. A large result is read alone, and only once the server has memory for it,
/// because a slow client keeps it there.
///
/// Guarded by: the loop's thread.
struct ResultReader {
  enum Failure: Error {
    case unreadable
    /// The wait for memory has timed out, or the client has left.
    case overloaded(Problem)

    var problem: Problem { if case .overloaded(let problem) = self { problem } else { .unreadable } }
  }

  typealias Completion<Value> = (Result<Value, Failure>) -> Void

  private static let smallBytes = HTTPServerLimits.smallResponseBytes

  let batch: BatchRecord
  let exchange: HTTPExchange

  /// Reads the results after `seq`, from the cache of the newest ones if possible.
  ///
  /// - Parameters:
  ///   - cachedBytes: how much to take from the cache.
  ///   - bytes: how much to read from the journal.
  func read(
    after seq: Int, through last: Int, cachedBytes: Int, bytes: Int, _ keeper: ResultKeeper,
    _ then: @escaping Completion<[ResultLine]>
  ) {
    let cached = keeper.recent.lines(of: batch.id, after: seq, upTo: cachedBytes)
    // Only the last line can be large, because it exceeds `cachedBytes`.
    if let cached, cached.last?.bytes.count ?? 0 <= Self.smallBytes { return then(.success(cached)) }
    batch.journal.findResult(largerThan: Self.smallBytes, after: seq, upTo: bytes) { found in
      guard case .success(let large) = found else { return then(.failure(.unreadable)) }
      let (end, largeBytes) = Self.plan(from: seq + 1, to: last + 1, large)
      reserve(largeBytes, else: then) {
        if let cached = keeper.recent.lines(of: batch.id, after: seq, upTo: cachedBytes) {
          return then(.success(Array(cached.prefix(end - seq - 1))))
        }
        batch.journal.readResults(after: seq, through: end - 1, upTo: bytes) { then($0.mapError { _ in .unreadable }) }
      }
    }
  }

  /// Calls `then` with the first of these tasks, as many as may be read now. That is at least one.
  func admit(_ tasks: Range<Int>, _ then: @escaping Completion<Range<Int>>) {
    batch.journal.findTask(withResultLargerThan: Self.smallBytes, in: tasks) { found in
      guard case .success(let large) = found else { return then(.failure(.unreadable)) }
      let (end, largeBytes) = Self.plan(from: tasks.lowerBound, to: tasks.upperBound, large)
      reserve(largeBytes, else: then) { then(.success(tasks.lowerBound..<end)) }
    }
  }

  /// Ends a read before the first large result or, if it begins with that, after it.
  private static func plan(from first: Int, to end: Int, _ large: (number: Int, bytes: Int)?)
    -> (end: Int, largeBytes: Int)
  {
    guard let large else { return (end, 0) }
    return large.number <= first ? (first + 1, large.bytes) : (min(end, large.number), 0)
  }

  private func reserve<Value>(_ bytes: Int, else fail: @escaping Completion<Value>, then read: @escaping () -> Void) {
    exchange.reserveResponse(bytes: bytes) { problem in problem.map { fail(.failure(.overloaded($0))) } ?? read() }
  }
}
