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
    case lost
    /// All available lines were written, and the exchange can accept more.
    case drained
    /// All lines were written, including the end marker.
    case served
  }

  private struct Reading {
    let exchange: HTTPExchange
    /// Whether an `onDrain` callback is registered on the exchange.
    var waitsForDrain = false
  }

  private enum Reader {
    /// No exchange is attached. The associated value is the memory footprint of the lines that were retained when the
    /// exchange broke.
    case lost(weightBefore: Int)
    case reading(Reading)
    /// All lines were written, including the end marker.
    case served
  }

  private var lines = RetainedLines()
  private var reader = Reader.lost(weightBefore: 0)
  /// The number of the last line that was written to the current exchange, or skipped when that exchange attached.
  private var lastSentLine = 0
  /// Whether `close()` was called, so that no more lines will be appended.
  private var isClosed = false
  let backlog: Int
  private let onEvent: (Event) -> Void

  /// - Parameter backlog: the bytes that may accumulate while no exchange is attached, before `isCongested` becomes
  ///   true.
  init(backlog: Int, _ onEvent: @escaping (Event) -> Void) {
    self.backlog = backlog
    self.onEvent = onEvent
  }

  var count: Int { lines.count }
  /// The memory footprint of the retained lines, in bytes.
  var weight: Int { lines.weight }

  /// The size of the lines that are not written yet, or are still in the exchange's send buffer.
  var unsentBytes: Int {
    let waiting = if case .reading(let reading) = reader { reading.exchange.backlogBytes } else { 0 }
    return waiting + (lastSentLine == lines.count ? 0 : lines.weight - lines.weight(through: lastSentLine))
  }

  var isReading: Bool { if case .reading = reader { true } else { false } }
  var isLost: Bool { if case .lost = reader { true } else { false } }

  /// Whether the shard should stop starting tasks, because their results would pile up here.
  var isCongested: Bool {
    switch reader {
    case .lost(let before): lines.weight - before > backlog
    case .reading(let reading): reading.exchange.isCongested
    case .served: false
    }
  }

  /// Streams the lines after line `number`, and all future lines, to `exchange`. Aborts the previous exchange, if any.
  func attach(_ exchange: HTTPExchange, after number: Int) {
    let former = reader
    let start = max(number, lines.lastDiscardedLine)
    var headers: HTTPHeaders = ["Content-Type": "application/x-ndjson"]
    // If some of the requested lines were discarded, a header reports where the stream really resumes.
    if start > number { headers.add(ShardResponseHeader.after, String(start)) }
    lastSentLine = start
    reader = .reading(Reading(exchange: exchange))
    if case .reading(let reading) = former { reading.exchange.abort() }
    exchange.limitUnacknowledgedData(to: Limits.shardAckTimeout)
    exchange.startStream(status: 200, headers: headers)
    exchange.onAbort { [weak self, weak exchange] in self?.exchangeDidAbort(exchange) }
    guard exchange.isOpen else { return exchangeDidAbort(exchange) }
    writePendingLines()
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
  var sentWeight: Int { lines.weight(through: lastSentLine) }

  /// Discards sent lines, oldest first, until at most `limit` bytes remain.
  func discardSent(downTo limit: Int) { lines.discard(through: lastSentLine, downTo: limit) }

  /// Discards the lines up to line `number`, except lines that the current exchange has not sent yet.
  func release(through number: Int) { lines.discard(through: min(number, lastSentLine), downTo: 0) }

  /// Aborts the current exchange, if any.
  func abort() {
    guard case .reading(let reading) = reader else { return }
    reader = .lost(weightBefore: lines.weight)
    reading.exchange.abort()
  }

  private func exchangeDidAbort(_ exchange: HTTPExchange?) {
    guard case .reading(let reading) = reader, reading.exchange === exchange else { return }
    reader = .lost(weightBefore: lines.weight)
    onEvent(.lost)
  }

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
    reader = .served
    exchange.write(ShardLine.endLine)
    exchange.finish()
    onEvent(.served)
  }

  private func waitForDrain(_ reading: Reading) {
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
