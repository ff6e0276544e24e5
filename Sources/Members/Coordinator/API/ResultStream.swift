import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Streams a batch's results to a client, in completion order or index order. A result's `seq` is its position in
/// completion order, starting at 1.
///
/// Nothing is queued for a client. The next chunk is read only after the client has consumed the previous one, so a
/// stalled client blocks nothing else. `ResultKeeper` writes results to the journal and caches the newest ones.
/// `Fencing` reports whether this coordinator has lost the right to use the nodes.
///
/// Guarded by: the loop's thread. The HTTP exchange and the batch's list of observers (`follow`) keep this object
/// alive.
final class ResultStream: BatchFollower, @unchecked Sendable {
  enum Order { case completion(after: Int), index(from: Int) }

  struct Options {
    var order = Order.completion(after: 0)
    /// Which statuses to include, and the output format.
    var selection = ResultSelection.all
    /// Whether the stream waits for further results until the batch ends.
    var follows: Bool
    /// Whether the last line is the batch's status document, if the batch has ended.
    var endsWithSummary = false
  }

  /// If the average line is at most this long, the lines are joined into one write. Longer lines are not worth the
  /// copy.
  private static let joinedLineBytes = 8 << 10
  /// Heartbeats let a client distinguish an idle batch from a frozen coordinator, and keep proxies from closing the
  /// connection.
  private static let heartbeatInterval = Duration.seconds(3)

  private let exchange: HTTPExchange
  private let batch: BatchRecord
  private let dispatcher: Dispatcher
  private let retention: BatchRetention
  private let uptime: CumulativeUptime
  private let keeper: ResultKeeper
  private let fencing: Fencing
  private let renderer: BatchRenderer
  private let selection: ResultSelection
  private let follows: Bool
  private let endsWithSummary: Bool
  private var position: ReadProgress.Position
  /// Whether the stream omits no result that has not been sent before, so that its end makes the batch read.
  private let isGapless: Bool
  private var hasEnded = false
  /// Whether `pump` is on the stack. It prevents recursion when a read completes synchronously.
  private var isPumping = false
  /// Whether the stream is waiting for the client's buffer to drain, or has yielded to the event loop.
  private var awaitsDrain = false
  /// Whether the next chunk is being read or prepared.
  private var isReading = false
  /// The number of consecutive failed journal reads.
  private var failedReads = 0
  private var heartbeat: LoopTimer?

  init(
    _ exchange: HTTPExchange, _ batch: BatchRecord, _ options: Options, dispatcher: Dispatcher,
    retention: BatchRetention, uptime: CumulativeUptime, keeper: ResultKeeper, fencing: Fencing,
    renderer: BatchRenderer
  ) {
    self.exchange = exchange
    self.batch = batch
    self.dispatcher = dispatcher
    self.retention = retention
    self.uptime = uptime
    self.keeper = keeper
    self.fencing = fencing
    self.renderer = renderer
    selection = options.selection
    follows = options.follows
    endsWithSummary = options.endsWithSummary
    position =
      switch options.order {
      case .completion(let after): .seq(after)
      case .index(let first): .index(first)
      }
    let skipsRunningTasks = if case .index = position { !follows && batch.outcome == nil } else { false }
    isGapless = selection.statuses == nil && !skipsRunningTasks && batch.readProgress.reaches(position)
  }

  func start(headers: HTTPHeaders = [:], sendsHeartbeats: Bool = false) {
    var headers = headers
    headers.add("Content-Type", selection.contentType)
    headers.add("Cache-Control", "no-store")
    // A `HEAD` request gets its response immediately, without waiting for the batch to end.
    guard !exchange.request.methodIs("HEAD") else { return exchange.respond(status: 200, headers: headers) }
    exchange.startStream(status: 200, headers: headers)
    keeper.openStreamCount += 1
    batch.reads.streams += 1
    // Retention needs the time of the last read. `uptime` is a clock that advances only while a coordinator runs.
    batch.reads.latest = uptime.now
    exchange.onAbort { [self] in stop() }
    exchange.write(selection.header)
    if follows { batch.follow(self) }
    if sendsHeartbeats { scheduleHeartbeat() }
    pump()
  }

  private func scheduleHeartbeat() {
    guard !hasEnded else { return }
    heartbeat = exchange.loop.schedule(after: Self.heartbeatInterval) { [self] in
      if !exchange.isCongested { exchange.write([0x0a]) }
      scheduleHeartbeat()
    }
  }

  func batchDidChange(_ batch: BatchRecord) { pump() }

  /// Writes until the client's buffer is full. It yields after 16 chunks, so that a long stream does not block the
  /// event loop.
  private func pump() {
    guard !hasEnded, !isPumping, !awaitsDrain, !isReading else { return }
    isPumping = true
    defer { isPumping = false }
    for _ in 0..<16 {
      guard exchange.isOpen else { return stop() }
      guard !exchange.isCongested else { return waitForDrain() }
      guard step(), !isReading else { return }
    }
    awaitsDrain = true
    exchange.loop.execute { [self] in
      awaitsDrain = false
      pump()
    }
  }

  private func waitForDrain() {
    awaitsDrain = true
    exchange.onDrain { [self] in
      awaitsDrain = false
      pump()
    }
  }

  /// Starts reading the next chunk. If there is none, returns false, and ends the response unless it should wait for
  /// more results.
  private func step() -> Bool {
    // During shutdown, do not wait for tasks that might still be added to an idle batch. The client sees that the batch
    // has not ended, and reconnects.
    let shouldFinish = batch.outcome != nil || dispatcher.isDraining && batch.isIdle
    let hasNext =
      switch position {
      case .seq(let seq): readNext(after: seq)
      case .index(let index): readNext(from: index)
      }
    // Let the cache evict the results that were read. A stream in index order reads only from the journal, so it needs
    // none of them.
    let readThrough = if case .seq(let seq) = position { seq } else { Int.max }
    keeper.didRead(batch, through: readThrough)
    guard !hasNext else { return true }
    if shouldFinish || !follows {
      finish()
      // Either this coordinator may not use the nodes, or it is shutting down and has no node for the batch.
    } else if fencing.isFenced || dispatcher.isDraining && dispatcher.lacksNodes(batch) {
      // Aborting the response signals to the client that the batch has not ended and cannot continue on this
      // coordinator.
      abort()
    }
    return false
  }

  /// Starts reading the next chunk in completion order, from the cache or else from the journal. Returns false if there
  /// are no further results yet.
  private func readNext(after seq: Int) -> Bool {
    let last = batch.resultCount
    guard seq < last else { return false }
    isReading = true
    let largeReadBytes = min(
      CoordinatorLimits.largeResultRead.results * batch.journal.bytesPerResult, CoordinatorLimits.largeResultRead.bytes)
    ResultReader(batch: batch, exchange: exchange).read(
      after: seq, through: last, cachedBytes: CoordinatorLimits.resultReadBytes,
      bytes: max(CoordinatorLimits.resultReadBytes, largeReadBytes), keeper
    ) { [self] read in
      guard let lines = value(of: read) else { return }
      // An empty read means that the remaining results are unreadable, so skip them.
      position = .seq(lines.last?.seq ?? last)
      filterAndSend(lines)
    }
    return true
  }

  /// Reads the next chunk in index order. When following a running batch, it waits at the first task without a result.
  /// In all other cases it skips such tasks.
  private func readNext(from first: Int) -> Bool {
    guard first < batch.total else { return false }
    let lastDurableSeq = batch.resultCount
    var range = first..<min(batch.total, first + batch.journal.resultsPerRead(of: CoordinatorLimits.resultReadBytes))
    if follows, batch.outcome == nil {
      range = first..<batch.journal.firstWithoutResult(in: range, through: lastDurableSeq)
    }
    guard !range.isEmpty else { return false }
    isReading = true
    ResultReader(batch: batch, exchange: exchange).admit(range) { [self] admitted in
      guard let range = value(of: admitted) else { return }
      batch.journal.readResults(of: range, upTo: CoordinatorLimits.resultReadBytes) { [self] read in
        guard case .success(let (lines, next)) = read else { return retryRead() }
        position = .index(next)
        // Clients must not see results that are not durable yet.
        filterAndSend(lines.filter { $0.seq <= lastDurableSeq })
      }
    }
    return true
  }

  /// Returns what was read, or handles the failure and returns nil.
  private func value<Value>(of read: Result<Value, ResultReader.Failure>) -> Value? {
    switch read {
    case .success(let value): return value
    case .failure(.unreadable): retryRead()
    case .failure(.overloaded): abort()
    }
    return nil
  }

  /// Retries a failed journal read after a delay. After too many failures it aborts the response, so that the client
  /// knows that the results are incomplete.
  private func retryRead() {
    failedReads += 1
    exchange.endReservation()
    guard failedReads < CoordinatorLimits.maxReadAttempts else { return abort() }
    exchange.loop.schedule(after: CoordinatorLimits.readRetryDelay) { [self] in
      isReading = false
      pump()
    }
  }

  /// Applies the status filter to a chunk, masks credentials that the caller may not see, and sends the chunk.
  private func filterAndSend(_ lines: [ResultLine]) {
    failedReads = 0
    batch.reads.latest = uptime.now
    let chosen = selection.statuses.map { statuses in lines.filter { statuses.contains($0.status) } } ?? lines
    guard exchange.needsRedaction else { return send(chosen) }
    ResultRedaction(lines: chosen, of: batch, on: exchange.loop) { [self] redacted in
      if let redacted { send(redacted) } else { abort() }
    }.run()
  }

  private func send(_ chosen: [ResultLine]) {
    let bytes = chosen.reduce(0) { $0 + $1.bytes.count }
    guard selection.format == .lines else {
      // Formatting large values as CSV is slow.
      let render: @Sendable () -> [UInt8] = { [selection] in selection.render(chosen) }
      return BackgroundThread.offloadIfLarge(bytes, on: exchange.loop, render) { [self] in write([$0[...]]) }
    }
    write(bytes > chosen.count * Self.joinedLineBytes ? chosen.map(\.bytes) : [selection.render(chosen)[...]])
  }

  private func write(_ pieces: [ArraySlice<UInt8>]) {
    isReading = false
    for piece in pieces { exchange.write(piece) }
    if isGapless { batch.readProgress.advance(to: position) }
    exchange.endReservation()
    if !isPumping { pump() }
  }

  /// Ends the response normally.
  private func finish() {
    if batch.outcome != nil, isGapless { retention.recordRead(of: batch) }
    if endsWithSummary, batch.outcome != nil {
      var writer = JSONWriter()
      writer.object { $0.member("summary") { renderer.write(batch, into: &$0) } }
      writer.endLine()
      exchange.write(writer.bytes)
    }
    stop()
    exchange.finish()
  }

  private func abort() {
    stop()
    exchange.abort()
  }

  /// Releases the stream's timer and registrations. The caller ends or aborts the response if it is still open.
  private func stop() {
    guard !hasEnded else { return }
    hasEnded = true
    heartbeat?.cancel()
    heartbeat = nil
    keeper.openStreamCount -= 1
    batch.reads.streams -= 1
    batch.unfollow(self)
    keeper.unfollowed(batch)
  }
}
