import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Builds one response of `GET /queues/{name}/results`: reads the results after a cursor, or long-polls until there is
/// one. A queue is a chain of batches (segments), and its `chain` decides which results a cursor reads next.
///
/// Guarded by: the loop's thread. The pending read or timer keeps this object alive.
final class QueuePage: QueueConsumer {
  /// A page ends with the result that brings it to this size.
  private static let maxPageBytes = 512 << 10
  /// A longer result becomes its own element of `parts` instead of being copied into `buffer`.
  private static let maxCopiedBytes = 8 << 10

  private let queue: QueueRecord
  private let registry: BatchRegistry
  private let uptime: CumulativeUptime
  /// Caches the newest results, so that most reads need not access the journal.
  private let keeper: ResultKeeper
  /// Reports whether another coordinator has taken over, in which case this one's data is stale.
  private let fencing: Fencing
  private let exchange: HTTPExchange
  /// The cursor from the request. `cursor` advances from here as results are read.
  private let start: QueueCursor
  /// When the long poll ends, even if the page is still empty.
  private let deadline: Instant
  private var cursor: QueueCursor
  private var timer: LoopTimer?
  /// The completed parts of the response body, which precede `buffer`.
  private var parts: [ArraySlice<UInt8>] = []
  private var buffer = Array(#"{"results":["#.utf8)
  /// The size of the results in the page so far.
  private var byteCount = 0

  init(
    of queue: QueueRecord, after cursor: QueueCursor, wait: Duration, _ exchange: HTTPExchange, registry: BatchRegistry,
    uptime: CumulativeUptime, keeper: ResultKeeper, fencing: Fencing
  ) {
    self.queue = queue
    self.exchange = exchange
    self.registry = registry
    self.uptime = uptime
    self.keeper = keeper
    self.fencing = fencing
    start = cursor
    self.cursor = cursor
    deadline = exchange.loop.now + wait
    exchange.onAbort { [weak self] in self?.stopWaiting() }
  }

  /// Performs the next step: fetches more results, waits for new ones, or responds. Runs again after each fetch or
  /// wait.
  func read() {
    stopWaiting()
    guard exchange.isOpen else { return }
    if let refusal = fencing.refusal { return fail(refusal) }
    guard !queue.isDropped else { return fail(QueueProblem.missing(queue.name)) }
    let next: QueueChain.Read?
    do { next = try queue.chain.nextRead(&cursor) } catch { return fail(QueueProblem.cursor(error, of: queue)) }
    if let next, byteCount < Self.maxPageBytes { return fetch(next) }
    // While producers are refused, a consumer that has passed a segment can free space by acknowledging it. It should
    // then get the cursor at once, even with an empty page.
    let freesSpace =
      queue.chain.passesHeldSegment(from: start, to: cursor)
      && (queue.exceedsShare || queue.backpressure.isRefusing(at: exchange.loop.now))
    // Wait for results only if the page is empty, the deadline has not passed, the coordinator is not about to close
    // its connections (`allowsWaits`), and responding would free no space.
    guard byteCount == 0, exchange.loop.now < deadline, queue.allowsWaits, !freesSpace else { return respond() }
    queue.subscribe(self)
    timer = exchange.loop.schedule(at: deadline) { [self] in read() }
  }

  /// Called when the queue may have new results. Defers the read to the next event loop iteration, because the caller
  /// may be in the middle of a journal commit.
  func queueChanged() {
    timer?.cancel()
    timer = exchange.loop.schedule(after: .zero) { [self] in read() }
  }

  /// Ends the long poll early and responds with the results read so far.
  func endWait() {
    stopWaiting()
    respond()
  }

  private func stopWaiting() {
    queue.unsubscribe(self)
    timer.take()?.cancel()
  }

  /// Reads a range of one segment's results, and masks credentials that the caller may not see.
  private func fetch(_ next: QueueChain.Read) {
    registry.find(next.segment) { [self] segment in
      guard let segment else { return fetchFailed(next) }
      // Register as a reader, because retention does not delete a batch that is being read.
      segment.reads.streams += 1
      let bytes = Self.maxPageBytes - byteCount
      ResultReader(batch: segment, exchange: exchange).read(
        after: next.after, through: next.through, cachedBytes: bytes, bytes: bytes, keeper
      ) { [self] read in
        if case .failure(.overloaded(let problem)) = read {
          segment.reads.streams -= 1
          return fail(problem)
        }
        guard let lines = try? read.get() else { return finishFetch(next, of: segment, nil) }
        guard exchange.needsRedaction else { return finishFetch(next, of: segment, (lines, lines)) }
        ResultRedaction(lines: lines, of: segment, on: exchange.loop) { [self] redacted in
          finishFetch(next, of: segment, redacted.map { (lines, $0) })
        }.run()
      }
    }
  }

  /// Adds the fetched results to the page, advances the cursor, and schedules the next `read`.
  ///
  /// - Parameter lines: the results as stored, which the cursor is computed from, and as shown after any redaction of
  ///   credentials. Nil if the read failed.
  private func finishFetch(
    _ next: QueueChain.Read, of segment: BatchRecord, _ lines: (stored: [ResultLine], shown: [ResultLine])?
  ) {
    defer { segment.reads.streams -= 1 }
    guard let lines else { return fetchFailed(next) }
    // If no line was returned, all remaining records in the range are corrupt, so skip them.
    let last = lines.stored.last?.seq ?? next.through
    // Record the read for retention. `uptime` is a clock that advances only while a coordinator runs.
    segment.reads.latest = uptime.now
    keeper.didRead(segment, through: last)
    append(lines.shown, of: segment.id)
    queue.chain.advance(&cursor, in: next, through: last, line: lines.stored.last?.bytes ?? [])
    timer = exchange.loop.schedule(after: .zero) { [self] in read() }
  }

  /// If the segment was deleted in the meantime, reads again so that the chain reports the deletion.
  private func fetchFailed(_ next: QueueChain.Read) {
    if registry.contains(next.segment) { fail(.unreadable) } else { read() }
  }

  /// Appends results to the response body, and adds to each a `batch` member with its segment's ID.
  private func append(_ lines: [ResultLine], of segment: UUIDv7) {
    let opening = Array(#"{"batch":"\#(segment.text)","#.utf8)
    for line in lines {
      if byteCount > 0 { buffer.append(UInt8(ascii: ",")) }
      byteCount += line.bytes.count
      buffer += opening
      // The result's members, without its opening brace and its newline.
      let members = line.bytes.dropFirst().dropLast()
      if members.count > Self.maxCopiedBytes {
        parts += [Swift.exchange(&buffer, with: [])[...], members]
      } else {
        buffer += members
      }
    }
  }

  /// Responds with the error, unless some results were already read. Those are sent, and the next request gets the
  /// error.
  private func fail(_ problem: Problem) {
    if byteCount > 0 { respond() } else { exchange.respond(problem) }
  }

  private func respond() {
    buffer += #"],"cursor":"\#(cursor.text)"}"#.utf8
    exchange.respond(headers: ["Cache-Control": "no-store"], json: parts + [buffer[...]])
  }
}
