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
  private let receivedAt: Instant
  /// Nil once the writer is closed.
  private var deliver: ((Lines) -> Void)?
  @exclusivity(unchecked) private var pending = JSONWriter()
  private var pendingLargeBytes = 0
  /// The size of the last flushed chunk, used to reserve capacity for the next chunk.
  private var lastPieceBytes = 0
  private var deliveredLines = 0
  private var isFlushDue = false
  /// Delays flushes to combine successful results. If nil, lines are flushed at the end of each event loop iteration.
  var coalescer: Coalescer?
  private(set) var pendingLines = 0
  /// The total size of the large results that are being serialized off the event loop.
  private(set) var bytesUnderWay = 0
  /// The line number and task index of each unsuccessful task, which the coordinator may run again.
  private var failures: [(line: Int, index: Int)] = []

  /// - Parameter receivedAt: when the shard arrived.
  init(on loop: EventLoop, receivedAt: Instant, deliver: @escaping (Lines) -> Void) {
    (self.loop, self.receivedAt, self.deliver) = (loop, receivedAt, deliver)
  }

  /// Returns the indexes of the unsuccessful tasks in the lines up to and including `line`.
  func failedIndexes(through line: Int) -> Set<Int> { Set(failures.prefix { $0.line <= line }.map(\.index)) }

  func write(_ end: AttemptResult) {
    let largeBytes = end.largeValueBytes
    if largeBytes > Limits.shardPieceBytes / 2 {
      flush()
      return handOver(Self.line(of: end))
    }
    if pendingLines == 0 { pending.bytes.reserveCapacity(lastPieceBytes) }
    end.write(into: &pending)
    pendingLines += 1
    pendingLargeBytes += largeBytes
    // A failure is not delayed, because it may make the coordinator pause a host or retry the task on another node.
    let mayWait = if case .ok = end.outcome { true } else { false }
    if !mayWait { failures.append((deliveredLines + pendingLines, end.index)) }
    // A large buffer is flushed immediately so that it counts toward backpressure.
    if pending.bytes.count > Limits.shardPieceBytes { return flush() }
    guard !isFlushDue, !(mayWait && postpone()) else { return }
    isFlushDue = true
    loop.execute { [self] in
      isFlushDue = false
      flush()
    }
  }

  /// Serializes a large result off the event loop, and calls `then` after its line has been delivered.
  func writeLong(_ end: AttemptResult, then: @escaping () -> Void) {
    let bytes = end.largeValueBytes + Limits.envelopeBytes
    bytesUnderWay += bytes
    BackgroundThread.offloadIfLarge(bytes, on: loop, { Self.line(of: end) }) { [self] line in
      bytesUnderWay -= bytes
      flush()
      handOver(line)
      then()
    }
  }

  func flush() {
    guard pendingLines > 0 else { return }
    let lines = Lines(parts: [Self.fitted(pending.bytes[...])], count: pendingLines, largeValueBytes: pendingLargeBytes)
    lastPieceBytes = pending.bytes.count
    (pending, pendingLines, pendingLargeBytes) = (JSONWriter(), 0, 0)
    handOver(lines)
  }

  /// Discards the pending lines and stops delivering.
  func close() {
    deliver = nil
    flush()
  }

  private func postpone() -> Bool {
    guard let coalescer, pendingLines < Limits.coalescedResults else { return false }
    return pendingLines > 1 || coalescer.postpone(for: self, workSince: receivedAt) { [self] in flush() }
  }

  private func handOver(_ lines: Lines) {
    deliveredLines += lines.count
    deliver?(lines)
  }

  private static func line(of end: AttemptResult) -> Lines {
    Lines(parts: end.lineParts.map(fitted), count: 1, largeValueBytes: end.largeValueBytes)
  }

  /// Copies a slice that fills only part of its buffer, as a value from a worker process may. Lines are retained after
  /// they are sent, so the slice would otherwise keep the whole buffer alive.
  private static func fitted(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard bytes.count > 4_096, bytes.startIndex > 0 || bytes.capacity - bytes.count > bytes.count / 4 else {
      return bytes
    }
    return bytes.withUnsafeBufferPointer { ArraySlice($0) }
  }
}
