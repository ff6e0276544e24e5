internal import IgnareoClient
internal import JSON
internal import Loop

extension Cluster {
  /// The results of a batch, in the order of completion, as returned by `SubmittedBatch.results`.
  ///
  /// Each iteration starts at the first result, and yields one for each task, also across a restart or a failover of
  /// the coordinator. It reads about 1 MiB ahead. Leaving the loop or cancelling the task ends the transfer, but not
  /// the batch.
  public struct Results<Value: Sendable>: AsyncSequence, Sendable {
    /// The result of one task.
    public typealias Element = Outcome<Value>

    let batch: String
    let connection: ClusterConnection
    let decode: ValueDecoding<Value>

    /// Creates an iterator over all results.
    public func makeAsyncIterator() -> Iterator { Iterator(results: self, lines: ResultLines(of: batch, connection)) }

    /// An iterator that yields each result when its task has ended.
    public struct Iterator: AsyncIteratorProtocol {
      fileprivate let results: Results
      fileprivate let lines: ResultLines

      /// Waits for the next result.
      ///
      /// - Returns: The result, or `nil` after the last one.
      /// - Throws: `ClusterError` if the batch was deleted or the cluster is unreachable, or `CancellationError`. The
      ///   error of a failed task is not thrown here, but by `Outcome.value`.
      public mutating func next() async throws -> Outcome<Value>? { try await next(isolation: #isolation) }

      /// Waits for the next result, like `next()`, with the given actor isolation. A `for try await` loop calls this
      /// method.
      public mutating func next(isolation: isolated (any Actor)?) async throws -> Outcome<Value>? {
        guard let line = try await lines.next(isolation: isolation) else { return nil }
        guard let outcome = Outcome(line, batch: results.batch, decode: results.decode) else {
          lines.end()
          throw ClusterError(.missingResults, "a result of the batch \(results.batch) is not valid")
        }
        return outcome
      }
    }
  }
}

/// The consumer's side of a `ResultBuffer`. Releasing it ends the transfer.
///
/// Guarded by: the one task that iterates. Only the connection's loop uses `buffer`.
private final class ResultLines: @unchecked Sendable {
  private let connection: ClusterConnection
  /// Nil once the iteration has ended.
  private var buffer: ResultBuffer?
  private var unread: ArraySlice<ArraySlice<UInt8>> = []

  init(of batch: String, _ connection: ClusterConnection) {
    self.connection = connection
    buffer = ResultBuffer(batch: batch)
  }

  deinit { end() }

  func next(isolation: isolated (any Actor)?) async throws -> ArraySlice<UInt8>? {
    guard let buffer else { return nil }
    do {
      try Task.checkCancellation()
      if unread.isEmpty { unread = try await connection.run(.longLived) { try await buffer.take(using: $0)[...] } }
    } catch {
      end()
      throw error
    }
    return unread.popFirst()
  }

  func end() {
    if let buffer = buffer.take() { connection.loop.execute(buffer.cancel) }
  }
}
