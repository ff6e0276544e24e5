import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// One HTTP request that sends or resumes a shard. It translates the node's streamed response into `ShardEvent` events,
/// and leaves all decisions to the dispatcher.
///
/// Guarded by: the loop's thread.
final class ShardExchange: @unchecked Sendable {
  /// Receives the events in order. The last event is a single `ended`, unless `drop` is called first.
  private let onEvent: (ShardEvent) -> Void
  private let loop: EventLoop
  private var transfer: HTTPTransfer?
  /// Whether the request has ended or was dropped, after which no events are reported.
  private var isOver = false
  /// The response's HTTP status, or 0 until the response head arrives.
  private var status = 0
  private var headers = HTTPHeaders()
  /// The start of the body of a non-200 response.
  private var errorBody: [UInt8] = []
  private var retryAfter: Duration?
  /// How far back in time the node remembers every shard that it accepted. A node reports this with a 404 for an
  /// unknown shard, so that the dispatcher can judge whether the shard ever arrived.
  private var historyWindow: Duration?
  /// Splits the response body into lines and parses them.
  private let lines = ShardLines()
  private let budget: TurnBudget
  private let reader: BackgroundThread?
  /// Whether the line that marks the end of a complete response has arrived.
  private var sawEnd = false
  /// The bytes that arrived while an earlier chunk is being parsed off the event loop; nil if no such parse is running.
  private var bufferedBytes: [UInt8]?
  /// The outcome of the transfer, if it ended while a chunk was being parsed off the event loop.
  private var deferredResult: Result<HTTPClientTiming, HTTPClientError>?
  /// The results parsed from the current chunk, which are reported together.
  @exclusivity(unchecked) private var pendingResults: [AttemptResult] = []

  /// - Parameters:
  ///   - budget: limits the bytes that are parsed inline in one event loop iteration.
  ///   - reader: the thread that parses bytes beyond the budget. If nil, only very long lines are parsed off the loop.
  init(on loop: EventLoop, _ budget: TurnBudget, _ reader: BackgroundThread?, _ onEvent: @escaping (ShardEvent) -> Void)
  {
    self.loop = loop
    self.budget = budget
    self.reader = reader
    self.onEvent = onEvent
  }

  func start(_ request: HTTPClientRequest, on client: HTTPClient) {
    let transfer = client.start(
      request, onHead: { [weak self] in self?.handleHead($0) }, onBody: { [weak self] in self?.handleBody($0) },
      onEnd: { [weak self] in self?.finish($0) })
    if !isOver { self.transfer = transfer }
  }

  /// Aborts the request. No further events are reported.
  func drop() {
    isOver = true
    transfer?.cancel()
    transfer = nil
  }

  // MARK: The response

  private func handleHead(_ head: HTTPClientResponse.Head) {
    guard !isOver else { return }
    status = head.status
    headers = head.headers
    retryAfter = head.headers["Retry-After"].flatMap(Int.init).map { .seconds(max(0, min($0, 3_600))) }
    historyWindow = head.headers[ShardResponseHeader.historyWindow].flatMap(Int.init).map {
      .milliseconds(min($0, 1 << 50))
    }
    guard status == 200 else { return }
    // The header of a resumed stream states how many results the node skips.
    guard let start = head.headers[ShardResponseHeader.after] else { return onEvent(.accepted(after: nil)) }
    guard let number = Int(start) else {
      return onEvent(.malformed(reason: "it resumes after result '\(start.prefix(20))', which is not a number"))
    }
    onEvent(.accepted(after: number))
  }

  private func handleBody(_ bytes: [UInt8]) {
    guard !isOver else { return }
    guard status == 200 else {
      if errorBody.count < CoordinatorLimits.maxRefusalBytes { errorBody += bytes }
      return
    }
    guard let bufferedCount = bufferedBytes?.count else { return read(bytes) }
    bufferedBytes? += bytes
    if bufferedCount + bytes.count > CoordinatorLimits.maxUnparsedResultBytes { transfer?.pause() }
  }

  /// Parses a chunk of the response body, inline or on another thread.
  private func read(_ bytes: [UInt8]) {
    if lines.endsLongLine(with: bytes) {
      // Avoid the shared `reader` thread, where this long line would delay the results of other shards.
      parseOffLoop { [lines, loop] in BackgroundThread.offloadIfLarge(.max, on: loop, { lines.parse(bytes) }, then: $0)
      }
      // A chunk goes to `reader` if it is not tiny and this event loop iteration has too little parsing budget left.
    } else if let reader, bytes.count > CoordinatorLimits.smallResultChunkBytes, !budget.trySpend(lines.cost(of: bytes))
    {
      parseOffLoop { [lines, loop] in reader.run(on: loop, { lines.parse(bytes) }, then: $0) }
    } else {
      handleLines(lines.parse(bytes))
    }
  }

  /// Runs a parse off the event loop. Bytes that arrive meanwhile are buffered until it has finished.
  private func parseOffLoop(_ read: (_ then: @escaping ([ShardLines.ParsedLine]) -> Void) -> Void) {
    bufferedBytes = []
    read { [self] parsedLines in
      let buffered = bufferedBytes ?? []
      bufferedBytes = nil
      handleLines(parsedLines)
      if !buffered.isEmpty, !isOver { self.read(buffered) }
      guard bufferedBytes == nil, !isOver else { return }
      transfer?.resume()
      if let deferredResult { finish(deferredResult) }
    }
  }

  private func handleLines(_ parsedLines: [ShardLines.ParsedLine]) {
    pendingResults.reserveCapacity(parsedLines.count)
    for parsedLine in parsedLines where !isOver {
      switch parsedLine {
      case .line(.attempt(let result)): pendingResults.append(result)
      // A load line is a heartbeat. Results already prove that the node is alive.
      case .line(.load): if pendingResults.isEmpty { onEvent(.alive) }
      // `held` lists the tasks that the node has accepted but not started.
      case .line(.held(let indexes)):
        flushResults()
        onEvent(.held(indexes))
      case .line(.end): sawEnd = true
      case .invalid(let index, let reason, let isCut):
        flushResults()
        onEvent(.unreadable(index: index, reason: reason, isTruncated: isCut))
      }
    }
    flushResults()
  }

  private func flushResults() {
    guard !pendingResults.isEmpty, !isOver else { return }
    let results = pendingResults
    pendingResults = []
    onEvent(.results(results))
  }

  private func finish(_ result: Result<HTTPClientTiming, HTTPClientError>) {
    guard !isOver else { return }
    guard bufferedBytes == nil else {
      deferredResult = result
      return
    }
    isOver = true
    onEvent(.ended(outcome(result)))
  }

  /// Classifies the finished request. `refused` means that the node responded with an error status, whereas `isRefused`
  /// means that the TCP connection was refused. `status` is zero if no response arrived.
  private func outcome(_ result: Result<HTTPClientTiming, HTTPClientError>) -> ShardRequestOutcome {
    if status != 0, status != 200 {
      // Two optional headers describe a 404 for an unknown shard. `neverAcceptedBy` is the ID of the node's record of
      // accepted shards, and is sent only if that record proves that this shard never arrived.
      // An error status counts as a refusal even if the response body is incomplete.
      return .refused(
        status: status, reason: refusalText, retryAfter: retryAfter, historySpan: historyWindow,
        neverAcceptedBy: headers[ShardResponseHeader.neverAccepted].flatMap { UInt64($0, radix: 16) })
    }
    switch result {
    case .success where sawEnd: return .complete
    case .success: return .broken(reason: "its response ended before its last line", isRefused: false)
    case .failure(let error) where error.isKnownUnprocessed && status == 0:
      return .unsent(reason: error.message, isRefused: error.isRefused)
    case .failure(let error): return .broken(reason: error.message, isRefused: error.isRefused)
    }
  }

  /// The `detail` member of a JSON error response.
  private var detail: String? { (try? JSONValue.parse(errorBody))?["detail"]?.string }

  private var refusalText: String { "it responded with \(status)" + (detail.map { ": \($0)" } ?? "") }

  /// The coordinator process that controls the node, if the node rejected this request because another process does.
  var holder: ClaimHolder? { ClaimHolder(status: status, headers: headers) }
}
