internal import Clockwork
internal import JSON
internal import Loop
internal import Messages

/// Serializes a shard's results as NDJSON lines, and decides when to pass the buffered lines to `deliver`, which sends
/// them to the coordinator.
///
/// One write per result would be costly, so lines are buffered until the end of the event loop iteration. With a
/// `coalescer`, successful results may wait a little longer. A large result bypasses the buffer.
///
/// Guarded by: the task pool's event loop.
final class ResultLineWriter: @unchecked Sendable {
  /// A group of consecutive lines that are delivered together.
  struct Lines {
    /// Buffers that together contain `count` complete lines.
    let parts: [ArraySlice<UInt8>]
    let count: Int
    /// The size in bytes of the large result values in these lines. The node pauses its outgoing requests while the
    /// coordinator leaves too many such bytes unacknowledged (see `ResultWindow`).
    let largeValueBytes: Int
  }

  private let loop: EventLoop
  /// When the shard arrived. The coalescer delays a result by only a fraction of the time since then.
  private let receivedAt: Instant
  /// Receives each group of lines. Nil once the writer is closed.
  private var deliver: ((Lines) -> Void)?
  /// The serialized lines that are not delivered yet.
  @exclusivity(unchecked) private var pending = JSONWriter()
  /// The `largeValueBytes` of the lines in `pending`.
  private var pendingLargeBytes = 0
  /// The size of the last flushed chunk, used to reserve capacity for the next chunk.
  private var lastChunkBytes = 0
  private var deliveredLines = 0
  /// Whether a flush will run at the end of the current event loop iteration.
  private var isFlushScheduled = false
  /// Delays flushes to combine successful results. If nil, lines are flushed at the end of each event loop iteration.
  var coalescer: Coalescer?
  private(set) var pendingLines = 0
  /// The total size of the large results that are being serialized off the event loop.
  private(set) var serializingBytes = 0
  /// For each unsuccessful task, which the coordinator may run again: the number of its line, starting at 1, and its
  /// index in the batch.
  private var failures: [(line: Int, index: Int)] = []

  init(on loop: EventLoop, receivedAt: Instant, deliver: @escaping (Lines) -> Void) {
    self.loop = loop
    self.receivedAt = receivedAt
    self.deliver = deliver
  }

  /// Returns the indexes of the unsuccessful tasks in the lines up to and including `line`. The shard omits these tasks
  /// from its listing once the coordinator has acknowledged their lines.
  func failedIndexes(through line: Int) -> Set<Int> { Set(failures.prefix { $0.line <= line }.map(\.index)) }

  func write(_ result: AttemptResult) {
    let largeBytes = result.largeValueBytes
    // A large result is delivered as a group of its own, so that it is not copied into the buffer.
    if largeBytes > Limits.shardChunkBytes / 2 {
      flush()
      return emit(Self.line(of: result))
    }
    if pendingLines == 0 { pending.bytes.reserveCapacity(lastChunkBytes) }
    result.write(into: &pending)
    pendingLines += 1
    pendingLargeBytes += largeBytes
    // A failure is not delayed, because it may make the coordinator pause a host or retry the task on another node.
    let mayDelay = if case .ok = result.outcome { true } else { false }
    if !mayDelay { failures.append((deliveredLines + pendingLines, result.index)) }
    // A large buffer is flushed immediately so that it counts toward backpressure.
    if pending.bytes.count > Limits.shardChunkBytes { return flush() }
    // Schedules a flush, unless one is already scheduled or the coalescer has agreed to flush this line later.
    guard !isFlushScheduled, !(mayDelay && postpone()) else { return }
    isFlushScheduled = true
    loop.execute { [self] in
      isFlushScheduled = false
      flush()
    }
  }

  /// Serializes a large result off the event loop, and calls `then` after its line has been delivered.
  func writeLarge(_ result: AttemptResult, then: @escaping () -> Void) {
    let bytes = result.largeValueBytes + Limits.maxEnvelopeBytes
    serializingBytes += bytes
    BackgroundThread.offloadIfLarge(bytes, on: loop, { Self.line(of: result) }) { [self] line in
      serializingBytes -= bytes
      flush()
      emit(line)
      then()
    }
  }

  func flush() {
    guard pendingLines > 0 else { return }
    let lines = Lines(
      parts: [Self.compacted(pending.bytes[...])], count: pendingLines, largeValueBytes: pendingLargeBytes)
    lastChunkBytes = pending.bytes.count
    pending = JSONWriter()
    pendingLines = 0
    pendingLargeBytes = 0
    emit(lines)
  }

  /// Discards the pending lines and stops delivering.
  func close() {
    // With `deliver` cleared, this only empties the buffer.
    deliver = nil
    flush()
  }

  /// Tries to delay the flush so that more results can be sent with it, and returns whether it is delayed.
  private func postpone() -> Bool {
    guard let coalescer, pendingLines < Limits.maxCoalescedResults else { return false }
    // With more than one pending line, the first line has already arranged the delayed flush.
    return pendingLines > 1 || coalescer.postpone(for: self, workSince: receivedAt) { [self] in flush() }
  }

  private func emit(_ lines: Lines) {
    deliveredLines += lines.count
    deliver?(lines)
  }

  private static func line(of result: AttemptResult) -> Lines {
    Lines(parts: result.lineParts.map(compacted), count: 1, largeValueBytes: result.largeValueBytes)
  }

  /// Copies a slice of more than 4 KiB that fills only part of its buffer, as a value from a worker process may. Lines
  /// are retained after they are sent, so the slice would otherwise keep the whole buffer alive.
  private static func compacted(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    // A slice fills only part of its buffer if it starts at an offset, or has more than 25% of unused capacity.
    guard bytes.count > 4_096, bytes.startIndex > 0 || bytes.capacity - bytes.count > bytes.count / 4 else {
      return bytes
    }
    return bytes.withUnsafeBufferPointer { ArraySlice($0) }
  }
}
