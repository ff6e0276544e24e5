import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Results on their way to a reader, in the order of completion or of index.
///
/// Nothing is queued for a reader: when he has taken what was written, the next piece is read from the journal. One who
/// stalls holds nobody up.
/// Guarded by: the loop's thread. The exchange and the batch's followers keep it alive.
final class ResultStream: BatchFollower, @unchecked Sendable {
  enum Order { case completion(after: Int), index(from: Int) }

  struct Options {
    var order = Order.completion(after: 0)
    var selection = ResultSelection.all
    /// Whether the stream waits for further results until the batch ends.
    var follows: Bool
    var endsWithSummary = false
  }

  private enum Position {
    /// The results up to this `seq` were written.
    case seq(Int)
    /// The results below this index were written.
    case index(Int)
  }

  /// Shorter lines are joined into one chunk; longer ones are not worth the copy.
  private static let joinedLineBytes = 8 << 10
  /// Lets a client tell a quiet batch from a frozen coordinator, and keeps proxies from closing the connection.
  private static let heartbeatInterval = Duration.seconds(3)

  private let exchange: HTTPExchange
  private let batch: BatchRecord
  private let dispatcher: Dispatcher
  private let registry: BatchBook
  private let keeper: ResultKeeper
  private let fencing: Fencing
  private let renderer: BatchRenderer
  private let selection: ResultSelection
  private let follows: Bool
  private let endsWithSummary: Bool
  private var position: Position
  private var isOver = false
  private var isPumping = false
  private var awaitsDrain = false
  /// The journal has been asked for the next piece.
  private var isReading = false
  private var failedReads = 0
  private var heartbeat: LoopTimer?

  init(
    _ exchange: HTTPExchange, _ batch: BatchRecord, _ options: Options, dispatcher: Dispatcher, registry: BatchBook,
    keeper: ResultKeeper, fencing: Fencing, renderer: BatchRenderer
  ) {
    self.exchange = exchange
    self.batch = batch
    self.dispatcher = dispatcher
    self.registry = registry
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
  }

  func start(headers: HTTPHeaders = [:], sendsHeartbeats: Bool = false) {
    var headers = headers
    headers.add("Content-Type", selection.contentType)
    headers.add("Cache-Control", "no-store")
    // Who asks for the head alone is not kept waiting for the body's end.
    guard !exchange.request.methodIs("HEAD") else { return exchange.respond(status: 200, headers: headers) }
    exchange.startStream(status: 200, headers: headers)
    keeper.readers += 1
    batch.reads.streams += 1
    batch.reads.latest = registry.worked.now
    exchange.onAbort { [self] in end() }
    exchange.write(selection.header)
    if follows { batch.follow(self) }
    if sendsHeartbeats { scheduleHeartbeat() }
    pump()
  }

  private func scheduleHeartbeat() {
    guard !isOver else { return }
    heartbeat = exchange.loop.schedule(after: Self.heartbeatInterval) { [self] in
      if !exchange.isCongested { exchange.write([0x0a]) }
      scheduleHeartbeat()
    }
  }

  func batchMoved(_ batch: BatchRecord) { pump() }

  /// Writes as much as the reader takes, in turns, so that a long stream does not hold up the loop.
  private func pump() {
    guard !isOver, !isPumping, !awaitsDrain, !isReading else { return }
    isPumping = true
    defer { isPumping = false }
    for _ in 0..<16 {
      guard exchange.isOpen else { return end() }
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

  /// Asks for the next piece. False when there is none for now.
  private func step() -> Bool {
    // What ends without its batch is no end for its reader, who asks again: nobody waits here for tasks that may come.
    let wasOver = batch.outcome != nil || dispatcher.isDraining && batch.isIdle
    let hasNext =
      switch position {
      case .seq(let seq): readNext(after: seq)
      case .index(let index): readNext(from: index)
      }
    // In the order of index, all results come from the journal.
    let read = if case .seq(let seq) = position { seq } else { Int.max }
    keeper.didRead(batch, through: read)
    guard !hasNext else { return true }
    if wasOver || !follows {
      finish()
    } else if fencing.isFenced || dispatcher.isDraining && dispatcher.lacksNodes(batch) {
      // The batch has not ended and will not continue here. An aborted response tells the client so.
      end()
      exchange.abort()
    }
    return false
  }

  private func readNext(after seq: Int) -> Bool {
    let last = batch.resultCount
    guard seq < last else { return false }
    isReading = true
    if let lines = keeper.recent.lines(of: batch.id, after: seq, upTo: CoordinatorLimits.readBytes) {
      position = .seq(seq + lines.count)
      take(lines)
      return true
    }
    let long = min(CoordinatorLimits.longRead.results * batch.journal.bytesPerResult, CoordinatorLimits.longRead.bytes)
    batch.journal.readResults(after: seq, through: last, upTo: max(CoordinatorLimits.readBytes, long)) { [self] read in
      guard case .success(let lines) = read else { return readLater() }
      position = .seq(lines.last?.seq ?? last)
      take(lines)
    }
    return true
  }

  /// In the order of index: waits for the next one while its batch runs, and leaves out what has no result else.
  private func readNext(from first: Int) -> Bool {
    guard first < batch.total else { return false }
    let last = batch.resultCount
    var range = first..<min(batch.total, first + batch.journal.resultsPerRead(of: CoordinatorLimits.readBytes))
    if follows, batch.outcome == nil { range = first..<batch.journal.firstWithoutResult(in: range, through: last) }
    guard !range.isEmpty else { return false }
    isReading = true
    batch.journal.readResults(of: range, upTo: CoordinatorLimits.readBytes) { [self] read in
      guard case .success(let (lines, next)) = read else { return readLater() }
      position = .index(next)
      // What is not durable yet is not there for a reader.
      take(lines.filter { $0.seq <= last })
    }
    return true
  }

  /// The journal could not be read. An answer that breaks off tells its reader that he has not got all.
  private func readLater() {
    failedReads += 1
    guard failedReads < CoordinatorLimits.readTries else {
      end()
      return exchange.abort()
    }
    exchange.loop.schedule(after: CoordinatorLimits.readRetry) { [self] in
      isReading = false
      pump()
    }
  }

  private func take(_ lines: [ResultLine]) {
    failedReads = 0
    batch.reads.latest = registry.worked.now
    let chosen = selection.statuses.map { statuses in lines.filter { statuses.contains($0.status) } } ?? lines
    guard exchange.needsRedaction else { return send(chosen) }
    ResultRedaction(lines: chosen, of: batch, on: exchange.loop) { [self] redacted in
      if let redacted { return send(redacted) }
      end()
      exchange.abort()
    }.run()
  }

  private func send(_ chosen: [ResultLine]) {
    let bytes = chosen.reduce(0) { $0 + $1.bytes.count }
    guard selection.format == .lines else {
      // Rows of long values take a while.
      let render: @Sendable () -> [UInt8] = { [selection] in selection.render(chosen) }
      return BackgroundThread.offloadIfLarge(bytes, on: exchange.loop, render) { [self] in write([$0[...]]) }
    }
    write(bytes > chosen.count * Self.joinedLineBytes ? chosen.map(\.bytes) : [selection.render(chosen)[...]])
  }

  private func write(_ pieces: [ArraySlice<UInt8>]) {
    isReading = false
    for piece in pieces { exchange.write(piece) }
    if !isPumping { pump() }
  }

  private func finish() {
    if batch.outcome != nil, selection.statuses == nil { batch.reads.reachedEnd = true }
    if endsWithSummary, batch.outcome != nil {
      var writer = JSONWriter()
      writer.object { $0.member("summary") { renderer.write(batch, into: &$0) } }
      writer.endLine()
      exchange.write(writer.bytes)
    }
    end()
    exchange.finish()
  }

  private func end() {
    guard !isOver else { return }
    isOver = true
    heartbeat?.cancel()
    heartbeat = nil
    keeper.readers -= 1
    batch.reads.streams -= 1
    batch.unfollow(self)
    keeper.unfollowed(batch)
  }
}
