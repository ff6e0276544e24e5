import Clockwork
import JSON
import Loop
import Net

/// Streams a batch's results from a given position. If the connection drops or times out, the reader resumes from its
/// cursor, possibly at another coordinator. Results have consecutive sequence numbers (`seq`), so none is
/// missed or delivered twice.
///
/// Guarded by: the thread of the client's loop.
package final class ResultReader: @unchecked Sendable {
  private let client: CoordinatorClient
  private let id: String
  /// The cursor: the `seq` of the last delivered result or, if `isInOrder` is true, that result's task index
  /// plus 1.
  package private(set) var cursor: Int
  /// The counts of the latest status check. After a read with `follow`, they are those of the ended batch.
  private(set) var counts: BatchCounts?
  /// Only results with one of these statuses are read. Empty means all results.
  private let statuses: [String]
  /// Whether results are read in input order instead of completion order.
  private let isInOrder: Bool
  private let validates: Bool
  private let valve: StreamValve?
  private let onResult: (ArraySlice<UInt8>) -> Void
  private let onIdle: () -> Void

  /// - Parameters:
  ///   - validates: whether to validate each result as JSON. Pass false if `onResult` only copies the bytes, which the
  ///     coordinator has already validated.
  ///   - onResult: called with each result, as one line without the line break.
  ///   - onIdle: called after all data received so far has been delivered, so that the caller can flush its output.
  package init(
    _ client: CoordinatorClient, _ id: String, after: Int, statuses: [String] = [], isInOrder: Bool = false,
    validates: Bool = true, valve: StreamValve? = nil,
    onResult: @escaping (ArraySlice<UInt8>) -> Void,
    onIdle: @escaping () -> Void = {}
  ) {
    self.client = client
    self.id = id
    self.cursor = after
    self.statuses = statuses
    self.isInOrder = isInOrder
    self.validates = validates
    self.valve = valve
    self.onResult = onResult
    self.onIdle = onIdle
  }

  /// - Parameter follow: whether to keep reading until the batch has ended.
  package func read(follow: Bool) async throws(ClientError) {
    // The retry deadline applies only while results exist but cannot be read. It is reset otherwise, because a running
    // batch may produce no results for any length of time.
    var backoff: RetryBackoff?
    // Whether the latest status check showed that the batch has ended.
    var hadEnded = false
    while true {
      // A coordinator closes a stream that is not read. Reconnect only when the consumer needs more, and do not count
      // its pause toward the retry deadline.
      if let valve, !valve.isOpen {
        try await valve.waitUntilOpen(on: client.loop)
        backoff = nil
      }
      let previousCursor = cursor
      var failure: ClientError?
      do throws(ClientError) { try await readOnce(follow: follow) } catch {
        guard error.isUnreachable, !Task.isCancelled else { throw error }
        failure = error
      }
      // Without `follow`, one read that succeeds is enough. With `follow`, stop only if the batch had already ended
      // before this read, and the read succeeded but returned nothing new.
      if failure == nil, !follow || hadEnded && cursor == previousCursor { return }
      // Restart the retry deadline after progress, and after an idle timeout, which may only mean a slow search.
      if cursor > previousCursor || failure?.kind == .idleTimeout { backoff = nil }
      if follow, failure == nil || cursor == previousCursor {
        // The stream either ended normally or failed without progress. A stream also ends normally when the coordinator
        // shuts down, so check the batch's status to see whether more results remain.
        let batch = try await client.poll("/batches/\(id)", as: BatchCounts.init)
        counts = batch
        if !hadEnded { backoff = nil }
        hadEnded = batch.hasEnded
        if hadEnded, failure == nil {
          // With a status filter, the cursor may never reach `batch.done`, so read once more instead.
          if statuses.isEmpty, cursor >= batch.done { return }
          continue
        }
      }
      backoff = backoff ?? RetryBackoff(client)
      if let failure { try await backoff?.wait(after: failure) } else { try await backoff?.pause() }
    }
  }

  /// Extracts the task index from a result line.
  package static func index(of line: ArraySlice<UInt8>) -> Int? {
    // Fast path: avoid parsing JSON if the line starts with the usual `{"seq":N,"index":N`.
    var layout = FixedLayoutReader(line)
    if line.last == UInt8(ascii: "}"), layout.skip("{\"seq\":"), layout.nonNegativeInteger() != nil,
      layout.skip(",\"index\":")
    {
      return layout.nonNegativeInteger()
    }
    return (try? JSONValue.parse(line))?["index"]?.int
  }

  /// Returns the cursor value of a result line, or nil if the line is not a result.
  private func cursorValue(of line: ArraySlice<UInt8>) -> Int? {
    if isInOrder { return Self.index(of: line).map { $0 + 1 } }
    var layout = FixedLayoutReader(line)
    // Fast path: if validation is not needed, read `seq` from the usual start of the line, `{"seq":N,`.
    if !validates, line.last == UInt8(ascii: "}"), layout.skip("{\"seq\":"), let seq = layout.nonNegativeInteger(),
      layout.skip(",")
    {
      return seq
    }
    var seq: Int?
    let result = try? JSONValue.parse(line) { key, value in
      if case "seq" = key { seq = value.int }
    }
    return result == nil ? nil : seq
  }

  private func readOnce(follow: Bool) async throws(ClientError) {
    var lines = LineSplitter()
    let statusFilter = statuses.isEmpty ? "" : "&status=\(statuses.joined(separator: ","))"
    let query = "\(isInOrder ? "order=index&from" : "after")=\(cursor)\(follow ? "&follow=true" : "")\(statusFilter)"
    let path = "/batches/\(id)/results?\(query)&heartbeat=true"
    try await client.follow(path, idleTimeout: CoordinatorClient.streamIdleTimeout, valve: valve) { [self] chunk in
      try? lines.feed(chunk) { line, _ in
        // A line without a sequence number is a heartbeat or the final summary, not a result.
        guard let seq = cursorValue(of: line), seq > cursor else { return }
        cursor = seq
        self.onResult(line)
      }
      onIdle()
      return true
    }
    // If a proxy ends responses by closing the connection, a truncated response looks complete except for its partial
    // last line.
    guard lines.bufferedBytes == 0 else { throw ClientError(.cutOff, "the result stream ended in mid-line") }
  }
}
