import Loop

/// Reads all results of a batch for a consumer that takes them at its own pace. It holds a bounded amount, and yields
/// one result for each task or throws.
///
/// Guarded by: the thread of the client's loop.
package final class ResultBuffer: @unchecked Sendable {
  /// Reading pauses at this many unread bytes, and resumes at half of that.
  static let highWatermark = 1 << 20
  /// Bounds the work of a consumer between two suspensions, because it may run on a node's event loop.
  private static let bytesPerTake = 64 << 10

  private let id: String
  private let valve = StreamValve()
  private var reading: Task<Void, Never>?
  private var lines: [ArraySlice<UInt8>] = []
  private(set) var unreadBytes = 0
  private var received = TaskIndexSet()
  /// Nil until the reading has ended.
  private var outcome: Result<Void, ClientError>?
  private var onChange: (() -> Void)?

  package init(batch id: String) { self.id = id }

  /// Waits for the next results, in completion order. The first call starts the transfer, which `cancel` must end
  /// unless the consumer takes all results.
  ///
  /// - Returns: one line for each result, or none after the last one.
  package func take(using client: CoordinatorClient) async throws(ClientError) -> [ArraySlice<UInt8>] {
    reading = reading ?? client.loop.spawn { [self] in await run(client) }
    while lines.isEmpty, outcome == nil {
      let isResumed = await CallbackWait.until(on: client.loop) { resume in
        onChange = resume
        return { [self] in onChange = nil }
      }
      guard isResumed else { throw .cancelled }
    }
    if lines.isEmpty { try outcome?.get() }
    var bytes = 0
    let taken = Array(
      lines.prefix { line in
        guard bytes < Self.bytesPerTake else { return false }
        bytes += line.count
        return true
      })
    lines.removeFirst(taken.count)
    unreadBytes -= bytes
    if unreadBytes <= Self.highWatermark / 2 { valve.open() }
    return taken
  }

  /// Ends the transfer. The batch keeps running.
  package func cancel() { reading?.cancel() }

  private func run(_ client: CoordinatorClient) async {
    do { outcome = .success(try await readAll(client)) } catch { outcome = .failure(error) }
    onChange?()
  }

  private func readAll(_ client: CoordinatorClient) async throws(ClientError) {
    var expected = 0
    // After a takeover that lost commits, other results have the sequence numbers that were already read. A second pass
    // finds them.
    for _ in 0..<2 {
      let reader = ResultReader(client, id, after: 0, validates: false, valve: valve, onResult: append)
      try await reader.read(follow: true)
      expected = reader.counts?.done ?? 0
      if received.count >= expected { return }
    }
    throw ClientError(
      .resultsMissing, "the batch \(id) has ended, but only \(received.count) of its \(expected) results can be read")
  }

  private func append(_ line: ArraySlice<UInt8>) {
    guard let index = ResultReader.index(of: line), received.insert(index) else { return }
    lines.append(line)
    unreadBytes += line.count
    if unreadBytes >= Self.highWatermark { valve.close() }
    onChange.take()?()
  }
}

/// A set of task indexes that takes a few bits for each task of a batch.
private struct TaskIndexSet {
  private var words: [Int: UInt64] = [:]
  private(set) var count = 0

  /// - Returns: whether the index is new.
  mutating func insert(_ index: Int) -> Bool {
    let word = words[index >> 6] ?? 0
    let bit = UInt64(1) << (index & 63)
    guard word & bit == 0 else { return false }
    words[index >> 6] = word | bit
    count += 1
    return true
  }
}
