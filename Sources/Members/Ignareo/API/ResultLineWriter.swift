internal import Clockwork
internal import JSON
internal import Loop
internal import Messages

/// Serializes a shard's results, and decides which lines leave together and when.
///
/// Guarded by: the pool's loop.
final class ResultLineWriter: @unchecked Sendable {
  struct Lines {
    let parts: [ArraySlice<UInt8>]
    let count: Int
    /// Of the values among them that count toward a receipt.
    let largeValueBytes: Int
  }

  private let loop: EventLoop
  private let receivedAt: Instant
  /// Nil once the writer is closed.
  private var deliver: ((Lines) -> Void)?
  @exclusivity(unchecked) private var pending = JSONWriter()
  private var pendingLargeBytes = 0
  /// The next piece has about the same size.
  private var lastPieceBytes = 0
  private var deliveredLines = 0
  private var isFlushDue = false
  /// Nil: lines leave at the end of each turn.
  var coalescer: Coalescer?
  private(set) var pendingLines = 0
  /// Of long results that are being serialized off the loop.
  private(set) var bytesUnderWay = 0
  /// The lines of tasks that the coordinator may run again.
  private var failures: [(line: Int, index: Int)] = []

  /// - Parameter receivedAt: when the shard arrived.
  init(on loop: EventLoop, receivedAt: Instant, deliver: @escaping (Lines) -> Void) {
    (self.loop, self.receivedAt, self.deliver) = (loop, receivedAt, deliver)
  }

  /// The tasks that did not succeed among the first lines.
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
    // A failure may pause a host or free a task for another node, so it does not wait.
    let mayWait = if case .ok = end.outcome { true } else { false }
    if !mayWait { failures.append((deliveredLines + pendingLines, end.index)) }
    // Many bytes must count toward backpressure at once.
    if pending.bytes.count > Limits.shardPieceBytes { return flush() }
    guard !isFlushDue, !(mayWait && postpone()) else { return }
    isFlushDue = true
    loop.execute { [self] in
      isFlushDue = false
      flush()
    }
  }

  /// Serializes a long result off the loop, and calls `then` after its line was delivered.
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

  /// Drops what is pending, and delivers nothing more.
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

  /// Lines are kept, so a slice is copied unless it fills most of its buffer, which a worker's value may not.
  private static func fitted(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard bytes.count > 4_096, bytes.startIndex > 0 || bytes.capacity - bytes.count > bytes.count / 4 else {
      return bytes
    }
    return bytes.withUnsafeBufferPointer { ArraySlice($0) }
  }
}
