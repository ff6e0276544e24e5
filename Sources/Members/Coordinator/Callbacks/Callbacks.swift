import Batch
import Clockwork
import HTTP
import Loop
import Net

/// Delivers callbacks (webhooks). When a batch ends, its status is posted to its callback URL, with retries until the
/// receiver responds with 2xx or the retry period expires. A call is one HTTP request of a callback.
///
/// Delivery is at-least-once. The outcome is recorded in the journal, and a coordinator that stops before then calls
/// again after its restart. Receivers can detect duplicates by the batch ID.
///
/// Guarded by: the loop's thread, which `batchAdded` asserts.
final class Callbacks: BatchObserver, BatchFollower, @unchecked Sendable {
  /// The pending callback of one ended batch.
  private final class Callback {
    let batch: BatchRecord
    let url: WebURL
    var calls = 0
    var phase = Phase.queued

    init(_ batch: BatchRecord, _ url: WebURL) {
      self.batch = batch
      self.url = url
      if case .pending(let earlierCalls, _)? = batch.callback { calls = earlierCalls }
    }
  }

  private enum Phase {
    case queued
    case calling(HTTPTransfer)
    case backingOff(LoopTimer)
    /// The outcome is being written to the journal, or the callback was dropped.
    case ending
  }

  /// Produces the batch's status as JSON, which is the body of a call.
  private let renderer: BatchRenderer
  /// Knows which batches' callbacks another coordinator may already have sent. Those callbacks are held back.
  private let fencing: Fencing
  private let journal: Journal
  private let loop: EventLoop
  private let log: Log
  private let rules: CallbackRules
  private let client: HTTPClient
  private var random = SystemRandomNumberGenerator()
  /// The pending callbacks of ended batches, by batch ID.
  private var callbacks: [UUIDv7: Callback] = [:]
  /// The callbacks that are due, and wait for a concurrency limit or for permission to call.
  private var queue: [Callback] = []
  /// The number of calls in flight to each server.
  private var callsInFlightByServer: [String: Int] = [:]
  private(set) var callsInFlight = 0
  private var isClosed = false
  /// While this is false, no calls start, because another coordinator may be in charge of the batches.
  var mayCall = false {
    didSet { callNext() }
  }
  /// The newest batch that has had a pending callback. At startup, `Fencing` uses it as the upper bound of the batches
  /// whose callbacks another coordinator may already have sent.
  private(set) var newestBatch: UUIDv7?
  /// Counters for the metrics.
  private(set) var deliveredTotal = 0
  private(set) var failedTotal = 0
  private(set) var callsFailedTotal = 0

  /// - Parameter targets: restricts the addresses that may be called (SSRF protection).
  init(
    rules: CallbackRules, targets: TargetGuard, renderer: BatchRenderer, fencing: Fencing, journal: Journal,
    loop: EventLoop, log: Log
  ) {
    self.rules = rules
    self.renderer = renderer
    self.fencing = fencing
    self.journal = journal
    self.loop = loop
    self.log = log
    var configuration = HTTPClientConfiguration()
    configuration.targetGuard = targets
    client = HTTPClient(loop: loop, configuration: configuration)
  }

  /// The number of callbacks that are neither delivered nor abandoned.
  var pending: Int { callbacks.count }

  /// Sends the batch's pending callback, if it has one, as soon as the batch has ended.
  func batchAdded(_ added: AddedBatch) {
    loop.assertCurrent()
    // A batch with a pending callback is always in memory.
    guard let batch = added.record, batch.callback?.isPending == true, !isClosed else { return }
    newestBatch = max(newestBatch ?? batch.id, batch.id)
    if batch.outcome == nil { batch.follow(self) } else { begin(batch) }
  }

  func batchDidChange(_ batch: BatchRecord) {
    guard batch.outcome != nil else { return }
    batch.unfollow(self)
    begin(batch)
  }

  /// Cancels the callback of a batch that a client or retention has deleted.
  func batchRemoved(_ removal: inout BatchRemoval) {
    guard let batch = removal.record else { return }
    batch.unfollow(self)
    guard let callback = callbacks.removeValue(forKey: batch.id) else { return }
    log.warning("callback_dropped", ["batch": batch.id.text, "why": "the batch is no longer kept"])
    queue.removeAll { $0 === callback }
    let phase = callback.phase
    callback.phase = .ending
    switch phase {
    case .calling(let transfer): transfer.cancel()
    case .backingOff(let timer): timer.cancel()
    case .queued, .ending: break
    }
  }

  /// Stops all calls. With a durable journal, undelivered callbacks resume at the next start.
  func close() {
    isClosed = true
    if !callbacks.isEmpty {
      let effect = journal.engine.isDurable ? "they resume at the next start" : "they are lost"
      log.warning("callbacks_cut_off", ["callbacks": "\(callbacks.count)", "effect": effect])
    }
    for callback in callbacks.values { if case .backingOff(let timer) = callback.phase { timer.cancel() } }
    callbacks = [:]
    queue = []
    client.close()
  }

  /// Queues the first call for a batch that has ended.
  private func begin(_ batch: BatchRecord) {
    guard !isClosed, callbacks[batch.id] == nil, let text = batch.manifest.callbackURL else { return }
    do throws(URLParseError) {
      let callback = Callback(batch, try WebURL(text))
      callbacks[batch.id] = callback
      enqueue(callback)
    } catch {
      // The URL was validated at submission, but a different version of libcurl may parse it differently.
      end(batch, calls: 0, error: "the stored URL is invalid: \(error.text)")
    }
  }

  // MARK: Calls

  private func enqueue(_ callback: Callback) {
    callback.phase = .queued
    queue.append(callback)
    callNext()
  }

  /// Starts as many queued calls as the concurrency limits allow.
  private func callNext() {
    // Covers the batches whose callbacks another coordinator may already have sent.
    let heldBack = fencing.dataDoubt
    while mayCall, callsInFlight < rules.maxConcurrentCalls,
      let index = queue.firstIndex(where: {
        !heldBack.covers(batch: $0.batch.id)
          && callsInFlightByServer[$0.url.authority, default: 0] < rules.maxConcurrentCallsPerServer
      })
    {
      call(queue.remove(at: index))
    }
  }

  private func call(_ callback: Callback) {
    callsInFlight += 1
    callsInFlightByServer[callback.url.authority, default: 0] += 1
    callback.calls += 1
    // Stays zero if no response arrives.
    var status = 0
    var retryAfter = Duration.zero
    let transfer = client.start(
      request(callback),
      onHead: { head in
        status = head.status
        retryAfter = RetryAfter.delay(head.headers, now: WallClock.now) ?? .zero
      }, onBody: { _ in },
      onEnd: { [weak self] result in
        self?.callDidEnd(callback, status: status, retryAfter: retryAfter, result)
      })
    callback.phase = .calling(transfer)
  }

  private func request(_ callback: Callback) -> HTTPClientRequest {
    let body = renderer.bytes(of: callback.batch)
    var request = HTTPClientRequest(
      callback.url.text, method: "POST", headers: ["Content-Type": "application/json"], body: .bytes(body))
    if let secret = rules.secret {
      let timestamp = String(WallClock.now.milliseconds / 1_000)
      request.headers["X-Ignareo-Timestamp"] = timestamp
      request.headers["X-Ignareo-Signature"] = secret.signature(timestamp: timestamp, body: body)
    }
    request.timeout = rules.timeout
    request.followsRedirects = false
    request.maxBodyBytes = CoordinatorLimits.maxCallbackResponseBytes
    request.isIdempotent = true
    return request
  }

  /// Handles the end of a call. A 2xx status counts as delivered, even if reading the response body failed.
  ///
  /// - Parameter retryAfter: the delay that the receiver requested with `Retry-After`.
  private func callDidEnd(
    _ callback: Callback, status: Int, retryAfter: Duration, _ result: Result<HTTPClientTiming, HTTPClientError>
  ) {
    callsInFlight -= 1
    let remaining = callsInFlightByServer[callback.url.authority, default: 1] - 1
    callsInFlightByServer[callback.url.authority] = remaining == 0 ? nil : remaining
    defer { callNext() }
    // The callback was dropped during the call, or the coordinator is shutting down.
    guard !isClosed, callbacks[callback.batch.id] === callback else { return }
    if (200...299).contains(status) { return end(callback, error: nil) }
    callsFailedTotal += 1
    let error: String
    switch result {
    // The address is forbidden, so a retry would fail too.
    case .failure(let failure) where failure.code == .forbidden: return end(callback, error: failure.message)
    case .success: error = "it responded with \(status) \(HTTPStatus.reason(of: status))"
    case .failure(let failure) where status == 0: error = failure.message
    case .failure(let failure):
      error = "it responded with \(status) \(HTTPStatus.reason(of: status)); \(failure.message)"
    }
    retry(callback, error: error, retryAfter: retryAfter)
  }

  /// Schedules another call after a backoff, or gives up if the retry period would be over by then.
  private func retry(_ callback: Callback, error: String, retryAfter: Duration) {
    let delay = max(rules.backoff(after: callback.calls, using: &random), min(retryAfter, rules.maxBackoff))
    let ended = callback.batch.outcome?.finishedAt ?? WallClock.now
    let age = Duration.milliseconds(WallClock.now.milliseconds - ended.milliseconds)
    guard age + delay < rules.givesUpAfter else { return end(callback, error: error) }
    let state = CallbackState.pending(calls: callback.calls, error: error)
    callback.batch.callback = state
    callback.batch.journal.append(state) {}
    if callback.calls == 1 {
      log.warning(
        "callback_failed", ["batch": callback.batch.id.text, "to": callback.url.authority, "cause": error])
    }
    callback.phase = .backingOff(
      loop.schedule(after: delay) { [weak self] in self?.enqueue(callback) })
  }

  private func end(_ callback: Callback, error: String?) {
    callback.phase = .ending
    end(callback.batch, calls: callback.calls, error: error)
  }

  /// Records the final outcome of the batch's callback in the journal. `error` is nil if the callback was delivered.
  private func end(_ batch: BatchRecord, calls: Int, error: String?) {
    let end = CallbackEnd(at: WallClock.now, calls: calls, error: error)
    if let error {
      failedTotal += 1
      log.error("callback_given_up", ["batch": batch.id.text, "calls": "\(calls)", "cause": error])
    } else {
      deliveredTotal += 1
    }
    batch.journal.append(.ended(end)) { [weak self] in
      batch.callback = .ended(end)
      self?.callbacks[batch.id] = nil
    }
  }
}
