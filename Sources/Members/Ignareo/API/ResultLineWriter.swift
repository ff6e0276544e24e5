internal import Clockwork
internal import JSON
internal import Loop
internal import Messages

/// Serializes a shard's results as NDJSON lines, and decides when to flush the buffered lines.
///
/// Guarded by: the task pool's event loop.
final class ResultLineWriter: @unchecked Sendable {
  struct Lines {
    let parts: [ArraySlice<UInt8>]
    let count: Int
    /// The size of the large values in these lines. Such values count toward flow control until the coordinator
    /// acknowledges them.
    let largeValueBytes: Int
  }

  private let loop: EventLoop
  /// When the shard arrived.
  private let receivedAt: Instant
  /// Nil once the writer is closed.
  private var deliver: ((Lines) -> Void)?
  @exclusivity(unchecked) private var pending = JSONWriter()
  private var pendingLargeBytes = 0
  /// The size of the last flushed chunk, used to reserve capacity for the next chunk.
  private var lastChunkBytes = 0
  private var deliveredLines = 0
  private var isFlushScheduled = false
  /// Delays flushes to combine successful results. If nil, lines are flushed at the end of each event loop iteration.
  var coalescer: Coalescer?
  private(set) var pendingLines = 0
  /// The total size of the large results that are being serialized off the event loop.
  private(set) var serializingBytes = 0
  /// The line number and task index of each unsuccessful task, which the coordinator may run again.
  private var failures: [(line: Int, index: Int)] = []

  init(on loop: EventLoop, receivedAt: Instant, deliver: @escaping (Lines) -> Void) {
    self.loop = loop
    self.receivedAt = receivedAt
    self.deliver = deliver
  }

  /// Returns the indexes of the unsuccessful tasks in the lines up to and including `line`.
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
    guard bytes.count > 4_096, bytes.startIndex > 0 || bytes.capacity - bytes.count > bytes.count / 4 else {
      return bytes
    }
    return bytes.withUnsafeBufferPointer { ArraySlice($0) }
  }
}
