internal import HTTP
internal import Net

/// Consumes the lines that a `LineStream` reads.
protocol LineTaker: AnyObject {
  /// - Parameter number: the line number, starting at 1.
  func take(_ line: ArraySlice<UInt8>, number: Int) -> LineStream.Verdict
  /// Returns the error for a line that exceeds the size limit. Reading then ends, because the remaining body cannot be
  /// parsed.
  func tooLong(line: Int) -> Problem
  /// Called after each run of lines, when the received data is used up or the consumer has paused. Returning a problem
  /// ends the reading.
  func pieceEnds() -> Problem?
  /// Called once, either after the last line or with the problem that ended the reading.
  func ended(_ problem: Problem?)
}

extension LineTaker {
  func pieceEnds() -> Problem? { nil }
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
    case over
  }

  private let exchange: HTTPExchange
  private var lines: LineSplitter
  /// Forms a deliberate retain cycle with this stream until reading ends.
  @exclusivity(unchecked) private var taker: (any LineTaker)?
  private var state = State.reading
  /// Received bytes that have not been split into lines yet.
  private var rest: ArraySlice<UInt8> = []
  private var bodyHasEnded = false
  private var lastLineIsTaken = false

  init(_ exchange: HTTPExchange, limit: Int, taker: any LineTaker) {
    (self.exchange, self.taker) = (exchange, taker)
    lines = LineSplitter(limit: limit)
  }

  /// - Parameter mayRest: whether the sender may stay idle indefinitely.
  func read(mayRest: Bool = false) {
    exchange.readBody(mayIdle: mayRest) { [self] event in
      if case .over = state { return }
      switch event {
      case .chunk(let bytes):
        rest = rest.isEmpty ? bytes[...] : rest + bytes
        goOn()
      case .end:
        bodyHasEnded = true
        goOn()
      case .failed(let error): finish(Problem(error))
      }
    }
  }

  func resume() {
    guard case .paused = state else { return }
    state = .reading
    goOn()
    if case .reading = state { exchange.resumeBody() }
  }

  /// Ends the reading with `problem`, unless it has already ended.
  func stop(_ problem: Problem) {
    if case .over = state { return }
    finish(problem)
  }

  private func goOn() {
    guard case .reading = state, let taker else { return }
    var verdict = Verdict.next
    var lineBytes = 0
    func note(_ line: ArraySlice<UInt8>, _ number: Int) -> Bool {
      lineBytes = line.count
      verdict = taker.take(line, number: number)
      if case .next = verdict { return true } else { return false }
    }
    do throws(LineSplitter.TooLong) {
      rest = try lines.feed(rest, while: note)
      if case .next = verdict, bodyHasEnded, !lastLineIsTaken {
        lastLineIsTaken = true
        try lines.finish { _ = note($0, $1) }
      }
    } catch {
      verdict = .refuse(taker.tooLong(line: error.line))
    }
    if case .refuse(let problem) = verdict { return finish(problem) }
    if let problem = taker.pieceEnds() { return finish(problem) }
    settle(verdict, lineBytes)
  }

  private func settle(_ verdict: Verdict, _ lineBytes: Int) {
    var held = lines.bufferedBytes
    if case .pause = verdict {
      state = .paused(lineBytes: lineBytes)
      // Copies the remainder, because the slice may retain a much larger buffer.
      rest = Array(rest)[...]
      held += rest.count + lineBytes
      exchange.pauseBody()
    } else if lastLineIsTaken {
      return finish(nil)
    }
    do throws(HTTPError) { try exchange.setBufferedBytes(held) } catch { finish(Problem(error)) }
  }

  private func finish(_ problem: Problem?) {
    state = .over
    rest = []
    lines = LineSplitter(limit: lines.limit)
    try? exchange.setBufferedBytes(0)
    let taker = self.taker
    self.taker = nil
    taker?.ended(problem)
  }
}
