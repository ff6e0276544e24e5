internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// Streams a shard's result lines to the coordinator, as fast as the current HTTP exchange accepts them. The lines are
/// retained, so that a new exchange can replace the current one and resume the stream.
///
/// Guarded by: the task pool's event loop.
final class ShardOutlet {
  enum Event {
    /// The exchange broke before all lines were sent.
    case disconnected
    /// All available lines were written, and the exchange can accept more.
    case drained
    /// All lines were written, including the end marker.
    case finished
  }

  private struct Attachment {
    let exchange: HTTPExchange
    /// Whether an `onDrain` callback is registered on the exchange.
    var waitsForDrain = false
  }

  private enum ReaderState {
    /// No exchange is attached. The associated value is the memory footprint of the lines that were retained when the
    /// exchange broke. `isCongested` measures the backlog from that value.
    case detached(footprintBefore: Int)
    case reading(Attachment)
    /// All lines were written, including the end marker.
    case finished
  }

  private var lines = RetainedLines()
  private var reader = ReaderState.detached(footprintBefore: 0)
  /// The number of the last line that was written to the current exchange, or skipped when that exchange attached.
  private var lastSentLine = 0
  /// Whether `close()` was called, so that no more lines will be appended.
  private var isClosed = false
  let maxBacklogBytes: Int
  private let onEvent: (Event) -> Void

  /// - Parameter maxBacklogBytes: the bytes that may accumulate while no exchange is attached, before `isCongested`
  ///   becomes true.
  init(maxBacklogBytes: Int, _ onEvent: @escaping (Event) -> Void) {
    self.maxBacklogBytes = maxBacklogBytes
    self.onEvent = onEvent
  }

  var count: Int { lines.count }
  /// The memory footprint of the retained lines, in bytes.
  var footprint: Int { lines.footprint }

  /// The size of the lines that are not written yet, or are still in the exchange's send buffer.
  var unsentBytes: Int {
    let sendBufferBytes = if case .reading(let reading) = reader { reading.exchange.backlogBytes } else { 0 }
    return sendBufferBytes
      + (lastSentLine == lines.count ? 0 : lines.footprint - lines.footprint(through: lastSentLine))
  }

  var isReading: Bool { if case .reading = reader { true } else { false } }
  var isDetached: Bool { if case .detached = reader { true } else { false } }

  /// Whether the shard should stop starting tasks, because their results would pile up here.
  var isCongested: Bool {
    switch reader {
    case .detached(let before): lines.footprint - before > maxBacklogBytes
    case .reading(let reading): reading.exchange.isCongested
    case .finished: false
    }
  }

  /// Streams the lines after line `number`, and all future lines, to `exchange`. Aborts the previous exchange, if any.
  func attach(_ exchange: HTTPExchange, after number: Int, ackTimeout: Duration = GraceLimits.ackTimeout) {
    let previous = reader
    let start = max(number, lines.lastDiscardedLine)
    var headers: HTTPHeaders = ["Content-Type": "application/x-ndjson"]
    // If some of the requested lines were discarded, a header reports where the stream really resumes.
    if start > number { headers.add(ShardResponseHeader.after, String(start)) }
    lastSentLine = start
    reader = .reading(Attachment(exchange: exchange))
    if case .reading(let reading) = previous { reading.exchange.abort() }
    exchange.limitUnacknowledgedData(to: ackTimeout)
    exchange.startStream(status: 200, headers: headers)
    exchange.onAbort { [weak self, weak exchange] in self?.exchangeDidAbort(exchange) }
    guard exchange.isOpen else { return exchangeDidAbort(exchange) }
    writePendingLines()
  }

  func setAckTimeout(_ timeout: Duration) {
    if case .reading(let reading) = reader { reading.exchange.limitUnacknowledgedData(to: timeout) }
  }

  func append(_ parts: [ArraySlice<UInt8>], count: Int) {
    lines.append(parts, count: count)
    writePendingLines()
  }

  /// Signals that no more lines will be appended.
  func close() {
    isClosed = true
    writePendingLines()
  }

  /// Writes a status line that is not retained. The line is skipped if the exchange is congested or has results
  /// pending, which is harmless because the next status line supersedes it.
  ///
  /// - Returns: whether the line was written.
  @discardableResult
  func writeTransient(_ line: [UInt8]) -> Bool {
    guard case .reading(let reading) = reader, lastSentLine == lines.count, !reading.exchange.isCongested else {
      return false
    }
    reading.exchange.write(line)
    // This write may have congested the exchange, and callers that see the congestion rely on a later `drained` event.
    if reading.exchange.isCongested { waitForDrain(reading) }
    return true
  }

  /// The number of bytes that `discardSent` could free.
  var sentFootprint: Int { lines.footprint(through: lastSentLine) }

  /// Discards sent lines, oldest first, until at most `limit` bytes remain.
  func discardSent(downTo limit: Int) { lines.discard(through: lastSentLine, downTo: limit) }

  /// Discards the lines up to line `number`, except lines that the current exchange has not sent yet.
  func release(through number: Int) { lines.discard(through: min(number, lastSentLine), downTo: 0) }

  /// Aborts the current exchange, if any.
  func abort() {
    guard case .reading(let reading) = reader else { return }
    reader = .detached(footprintBefore: lines.footprint)
    reading.exchange.abort()
  }

  private func exchangeDidAbort(_ exchange: HTTPExchange?) {
    guard case .reading(let reading) = reader, reading.exchange === exchange else { return }
    reader = .detached(footprintBefore: lines.footprint)
    onEvent(.disconnected)
  }

  /// Writes lines until the exchange is congested. Once all are written, reports `drained`, or ends the response if
  /// `close()` was called.
  private func writePendingLines() {
    while case .reading(let reading) = reader, !reading.exchange.isCongested, let next = lines.next(after: lastSentLine)
    {
      lastSentLine = next.last
      reading.exchange.write(parts: next.parts)
    }
    guard case .reading(let reading) = reader else { return }
    // Lines in a congested exchange's send buffer still count as unsent.
    if lastSentLine == lines.count, !reading.exchange.isCongested {
      return isClosed ? finish(reading.exchange) : onEvent(.drained)
    }
    waitForDrain(reading)
  }

  private func finish(_ exchange: HTTPExchange) {
    reader = .finished
    exchange.write(ShardLine.endLine)
    exchange.finish()
    onEvent(.finished)
  }

  private func waitForDrain(_ reading: Attachment) {
    guard !reading.waitsForDrain else { return }
    var reading = reading
    reading.waitsForDrain = true
    reader = .reading(reading)
    reading.exchange.onDrain { [weak self, weak exchange = reading.exchange] in self?.drained(exchange) }
  }

  private func drained(_ exchange: HTTPExchange?) {
    guard case .reading(var reading) = reader, reading.exchange === exchange else { return }
    reading.waitsForDrain = false
    reader = .reading(reading)
    writePendingLines()
  }
}
