import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// One response of `GET /queues/{name}/results`: reads results after a cursor, or waits for the first.
///
/// Guarded by: the loop's thread. Its read or its timer keeps it alive.
final class QueuePage: QueueConsumer {
  /// A page ends with the result that reaches this size.
  private static let pageBytes = 512 << 10
  /// Longer results are not copied.
  private static let copiedBytes = 8 << 10

  private let queue: QueueRecord
  private let registry: BatchBook
  private let keeper: ResultKeeper
  private let fencing: Fencing
  private let exchange: HTTPExchange
  private let start: QueueCursor
  private let deadline: Instant
  private var cursor: QueueCursor
  private var timer: LoopTimer?
  private var parts: [ArraySlice<UInt8>] = []
  private var buffer = Array(#"{"results":["#.utf8)
  private var byteCount = 0

  init(
    of queue: QueueRecord, after cursor: QueueCursor, wait: Duration, _ exchange: HTTPExchange, registry: BatchBook,
    keeper: ResultKeeper, fencing: Fencing
  ) {
    self.queue = queue
    self.exchange = exchange
    self.registry = registry
    self.keeper = keeper
    self.fencing = fencing
    (start, self.cursor, deadline) = (cursor, cursor, exchange.loop.now + wait)
    exchange.onAbort { [weak self] in self?.stopWaiting() }
  }

  func read() {
    stopWaiting()
    guard exchange.isOpen else { return }
    if let refusal = fencing.refusal { return fail(refusal) }
    guard !queue.isDropped else { return fail(QueueProblem.missing(queue.name)) }
    let next: QueueChain.Read?
    do { next = try queue.chain.nextRead(&cursor) } catch { return fail(QueueProblem.cursor(error, of: queue)) }
    if let next, byteCount < Self.pageBytes { return fetch(next) }
    // Refused producers wait for the acknowledgement of this cursor.
    let freesSpace = cursor != start && queue.exceedsShare && queue.chain.isWorthAcknowledging(cursor)
    guard byteCount == 0, exchange.loop.now < deadline, queue.allowsWaits, !freesSpace else { return respond() }
    queue.subscribe(self)
    timer = exchange.loop.schedule(at: deadline) { [self] in read() }
  }

  /// In a turn of its own, because the journal is in the middle of a commit.
  func queueChanged() {
    timer?.cancel()
    timer = exchange.loop.schedule(after: .zero) { [self] in read() }
  }

  func endWait() {
    stopWaiting()
    respond()
  }

  private func stopWaiting() {
    queue.unsubscribe(self)
    timer.take()?.cancel()
  }

  private func fetch(_ next: QueueChain.Read) {
    registry.find(next.segment) { [self] segment in
      guard let segment else { return fetchFailed(next) }
      // Retention spares a batch that is being read.
      segment.reads.streams += 1
      lines(of: segment, next) { [self] lines in
        guard let lines else { return finishFetch(next, of: segment, nil) }
        guard exchange.needsRedaction else { return finishFetch(next, of: segment, (lines, lines)) }
        ResultRedaction(lines: lines, of: segment, on: exchange.loop) { [self] redacted in
          finishFetch(next, of: segment, redacted.map { (lines, $0) })
        }.run()
      }
    }
  }

  /// - Parameter completion: gets nil if the journal cannot be read.
  private func lines(of segment: BatchRecord, _ next: QueueChain.Read, _ completion: @escaping ([ResultLine]?) -> Void)
  {
    let bytes = Self.pageBytes - byteCount
    if let lines = keeper.recent.lines(of: segment.id, after: next.after, upTo: bytes) {
      return completion(lines)
    }
    segment.journal.readResults(after: next.after, through: next.through, upTo: bytes) { completion(try? $0.get()) }
  }

  private func finishFetch(
    _ next: QueueChain.Read, of segment: BatchRecord, _ lines: (stored: [ResultLine], shown: [ResultLine])?
  ) {
    defer { segment.reads.streams -= 1 }
    guard let lines else { return fetchFailed(next) }
    // Without a line, all remaining records are corrupt.
    let last = lines.stored.last?.seq ?? next.through
    segment.reads.latest = registry.worked.now
    if segment.outcome != nil, last == segment.resultCount { segment.reads.reachedEnd = true }
    keeper.didRead(segment, through: last)
    append(lines.shown, of: segment.id)
    queue.chain.advance(&cursor, in: next, through: last, line: lines.stored.last?.bytes ?? [])
    timer = exchange.loop.schedule(after: .zero) { [self] in read() }
  }

  /// The segment may have been deleted meanwhile, which the chain reports.
  private func fetchFailed(_ next: QueueChain.Read) {
    if registry.isThere(next.segment) { fail(.unreadable) } else { read() }
  }

  private func append(_ lines: [ResultLine], of segment: UUIDv7) {
    let opening = Array(#"{"batch":"\#(segment.text)","#.utf8)
    for line in lines {
      if byteCount > 0 { buffer.append(UInt8(ascii: ",")) }
      byteCount += line.bytes.count
      buffer += opening
      let rest = line.bytes.dropFirst().dropLast()
      if rest.count > Self.copiedBytes {
        parts += [Swift.exchange(&buffer, with: [])[...], rest]
      } else {
        buffer += rest
      }
    }
  }

  /// Results that were read already are sent, and the next request gets the problem.
  private func fail(_ problem: Problem) {
    if byteCount > 0 { respond() } else { exchange.respond(problem) }
  }

  private func respond() {
    buffer += #"],"cursor":"\#(cursor.text)"}"#.utf8
    exchange.respond(headers: ["Cache-Control": "no-store"], json: parts + [buffer[...]])
  }
}
