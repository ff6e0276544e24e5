internal import HTTP
internal import Net

/// Consumes the lines that a `LineStream` reads.
protocol LineConsumer: AnyObject {
  /// - Parameter number: the line number, starting at 1.
  func consume(_ line: ArraySlice<UInt8>, number: Int) -> LineStream.Verdict
  /// Returns the error for a line that exceeds the size limit. Reading then ends, because the remaining body cannot be
  /// parsed.
  func problemForOversizedLine(line: Int) -> Problem
  /// Called after each run of lines, when the received data is used up or the consumer has paused. Returning a problem
  /// ends the reading.
  func chunkEnded() -> Problem?
  /// Called once, either after the last line or with the problem that ended the reading.
  func ended(_ problem: Problem?)
}

extension LineConsumer {
  func chunkEnded() -> Problem? { nil }
}

/// Reads an HTTP request body line by line, with backpressure. While the consumer is paused, nothing more is read, so
/// TCP slows the sender down. The part of the body that is buffered here counts toward the exchange's buffered bytes.
///
/// Guarded by: the exchange's event loop.
final class LineStream {
  enum Verdict {
    case next
    /// The consumer accepted the line, and wants no more lines until `resume()` is called.
    case pause
    case refuse(Problem)
  }

  private enum State {
    case reading
    /// The consumer is holding a line of `lineBytes` bytes.
    case paused(lineBytes: Int)
    case finished
  }

  private let exchange: HTTPExchange
  private var lines: LineSplitter
  /// Forms a deliberate retain cycle with this stream until reading ends.
  @exclusivity(unchecked) private var consumer: (any LineConsumer)?
  private var state = State.reading
  /// Received bytes that have not been split into lines yet.
  private var unparsed: ArraySlice<UInt8> = []
  private var bodyHasEnded = false
  /// Whether the end of the body was processed, including a final line without a line break.
  private var isLastLineConsumed = false

  init(_ exchange: HTTPExchange, limit: Int, consumer: any LineConsumer) {
    self.exchange = exchange
    self.consumer = consumer
    lines = LineSplitter(limit: limit)
  }

  /// - Parameter mayIdle: whether the sender may stay idle indefinitely.
  func read(mayIdle: Bool = false) {
    exchange.readBody(mayIdle: mayIdle) { [self] event in
      if case .finished = state { return }
      switch event {
      case .chunk(let bytes):
        unparsed = unparsed.isEmpty ? bytes[...] : unparsed + bytes
        processBufferedBytes()
      case .end:
        bodyHasEnded = true
        processBufferedBytes()
      case .failed(let error): finish(Problem(error))
      }
    }
  }

  func resume() {
    guard case .paused = state else { return }
    state = .reading
    processBufferedBytes()
    if case .reading = state { exchange.resumeBody() }
  }

  /// Ends the reading with `problem`, unless it has already ended.
  func stop(_ problem: Problem) {
    if case .finished = state { return }
    finish(problem)
  }

  /// Passes complete lines to the consumer until the received bytes are used up, or the consumer pauses or refuses.
  private func processBufferedBytes() {
    guard case .reading = state, let consumer else { return }
    var verdict = Verdict.next
    var lineBytes = 0
    func deliver(_ line: ArraySlice<UInt8>, _ number: Int) -> Bool {
      lineBytes = line.count
      verdict = consumer.consume(line, number: number)
      if case .next = verdict { return true } else { return false }
    }
    do throws(LineSplitter.TooLong) {
      unparsed = try lines.feed(unparsed, while: deliver)
      if case .next = verdict, bodyHasEnded, !isLastLineConsumed {
        isLastLineConsumed = true
        try lines.finish { _ = deliver($0, $1) }
      }
    } catch {
      verdict = .refuse(consumer.problemForOversizedLine(line: error.line))
    }
    if case .refuse(let problem) = verdict { return finish(problem) }
    if let problem = consumer.chunkEnded() { return finish(problem) }
    applyVerdict(verdict, lineBytes)
  }

  /// Pauses or finishes as the verdict requires, and reports the buffered bytes to the exchange.
  ///
  /// - Parameter lineBytes: the size of the last line that the consumer received.
  private func applyVerdict(_ verdict: Verdict, _ lineBytes: Int) {
    var bufferedBytes = lines.bufferedBytes
    if case .pause = verdict {
      state = .paused(lineBytes: lineBytes)
      // Copies the remainder, because the slice may retain a much larger buffer.
      unparsed = Array(unparsed)[...]
      bufferedBytes += unparsed.count + lineBytes
      exchange.pauseBody()
    } else if isLastLineConsumed {
      return finish(nil)
    }
    do throws(HTTPError) { try exchange.setBufferedBytes(bufferedBytes) } catch { finish(Problem(error)) }
  }

  private func finish(_ problem: Problem?) {
    state = .finished
    unparsed = []
    lines = LineSplitter(limit: lines.limit)
    try? exchange.setBufferedBytes(0)
    let consumer = self.consumer
    self.consumer = nil
    consumer?.ended(problem)
  }
}
