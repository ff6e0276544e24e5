internal import IgnareoClient
internal import JSON

extension Cluster.Queue {
  /// Some results of a queue, and the position after them.
  public struct Page<Value: Sendable>: Sendable {
    /// The results. While the queue is idle, a page without any arrives every few seconds.
    public let results: [Cluster.Outcome<Value>]
    /// The value to save for `pages(after:)`, and then to acknowledge, once the results are processed.
    public let cursor: String
  }

  /// The pages of a queue's results, as returned by `pages(after:follow:)`. They have each result once, also across a
  /// restart of the coordinator. A page is requested only when the loop asks for it.
  public struct Pages<Value: Sendable>: AsyncSequence, Sendable {
    /// One page of results.
    public typealias Element = Page<Value>

    let queue: Cluster.Queue
    let cursor: String?
    let follows: Bool
    let decode: ValueDecoding<Value>

    /// Creates an iterator that starts after the sequence's cursor.
    public func makeAsyncIterator() -> Iterator { Iterator(pages: self, cursor: cursor) }

    /// An iterator that follows the cursors of the pages.
    public struct Iterator: AsyncIteratorProtocol {
      fileprivate let pages: Pages
      fileprivate var cursor: String?
      fileprivate var hasEnded = false

      /// Waits for the next page.
      ///
      /// - Throws: `ClusterError`, with the code `cursor_gone` if results after the cursor were deleted, or
      ///   `CancellationError`.
      public mutating func next() async throws -> Page<Value>? { try await next(isolation: #isolation) }

      /// Waits for the next page, like `next()`, with the given actor isolation. A `for try await` loop calls this
      /// method.
      public mutating func next(isolation: isolated (any Actor)?) async throws -> Page<Value>? {
        guard !hasEnded else { return nil }
        let page = try await pages.page(after: cursor)
        cursor = page.cursor
        hasEnded = page.results.isEmpty && !pages.follows
        return page
      }
    }

    private func page(after cursor: String?) async throws -> Page<Value> {
      let name = try queue.validName
      let page = try await queue.connection.run(.longLived) {
        try await QueueClient($0, name: name).page(after: cursor, waits: follows)
      }
      let results = page.results.compactMap { Cluster.Outcome($0.bytes, batch: nil, decode: decode) }
      guard results.count == page.results.count else {
        throw ClusterError(.missingResults, "a result of the queue \(name) is not valid")
      }
      return Page(results: results, cursor: page.cursor)
    }
  }
}
