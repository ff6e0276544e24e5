import Clockwork
import Gate
import HTTP
import Loop
import Messages
import Net

/// The coordinator's end of the channel over which one node gets leases. A lease is the exclusive right to start
/// requests for a rate-limited key, such as a host.
///
/// The channel uses HTTP long polling. One poll is always pending at the node, which responds with reports (lease
/// requests and status updates). The coordinator sends orders (lease commands) in a second poll, which ends the first.
///
/// Guarded by: the loop's thread.
final class LeaseChannel: @unchecked Sendable {
  enum Event {
    case reports(ArraySlice<LeaseReport>)
    /// The node does not know the session.
    case reset
    /// Nothing listens at the node's address any more.
    case refused
    /// The node has accepted another coordinator process, and rejects this one.
    case replaced(by: ClaimHolder)
    /// Polls keep failing. Reported once until one succeeds.
    case failing(String)
  }

  private static let initialBackoff = Duration.milliseconds(50)
  private static let maxBackoff = Duration.seconds(1)
  /// After this many refused connections in a row, the node's process is considered to have exited.
  private static let maxRefusals = 3
  /// After this many failed polls in a row, `Event.failing` is reported.
  private static let failureReportThreshold = 8
  /// The delay between a response and the next poll while `evadesProbes` returns true.
  private static let evasivePause = ClaimRequest.probeTimeout + .seconds(1)

  /// Returns whether to delay polls, because another coordinator may have been elected as this one's successor.
  ///
  /// A successor asks each node whether this coordinator is still active. The node replies yes if a poll arrives within
  /// `ClaimRequest.probeTimeout`. Polling less often keeps the successor from concluding that two coordinators are
  /// active, and still renews the node's leases.
  var evadesProbes: () -> Bool = { false }

  private let client: HTTPClient
  private let loop: EventLoop
  private let makeRequest: () -> HTTPClientRequest?
  private let onEvent: (Event) -> Void
  /// The session ID, or 0 while the channel is closed. It is random, because it must differ from the sessions of
  /// earlier processes.
  private var session = 0
  /// Numbers the orders and reports, and keeps each order until the node has acknowledged it.
  private var stream = LeaseStream<LeaseOrder>()
  /// The latest timestamp received from the node. Each poll echoes it, which renews the node's leases.
  private var nodeTimestamp = 0
  /// Changes to the priority and rate limits of batches, by batch ID, until the node has confirmed them.
  private var overrides: [String: BatchOverride] = [:]
  /// The polls in flight, by poll number.
  private var polls: [Int: HTTPTransfer] = [:]
  /// When the last response in a known session arrived. `evasivePause` is counted from this time.
  private var lastResponse: Instant?
  private var lastPollNumber = 0
  private var consecutiveFailures = 0
  private var consecutiveRefusals = 0
  /// The timer for the next poll.
  private var timer: LoopTimer?

  /// - Parameter makeRequest: creates the request for a poll, or returns nil once the coordinator is gone.
  init(
    client: HTTPClient, on loop: EventLoop, makeRequest: @escaping () -> HTTPClientRequest?,
    onEvent: @escaping (Event) -> Void
  ) {
    self.client = client
    self.loop = loop
    self.makeRequest = makeRequest
    self.onEvent = onEvent
  }

  /// Begins a new session, and discards the orders of the previous one.
  func open() {
    close()
    // An ID below 2^52 is exact even as a floating-point JSON number.
    session = .random(in: 1..<1 << 52)
    stream = LeaseStream()
    nodeTimestamp = 0
    pollSoon()
  }

  func close() {
    session = 0
    timer.take()?.cancel()
    for poll in exchange(&polls, with: [:]).values { poll.cancel() }
  }

  func send(_ order: LeaseOrder) {
    stream.append(order)
    pollSoon()
  }

  func send(_ override: BatchOverride) {
    overrides[override.batch] = override
    pollSoon()
  }

  /// Schedules a poll for after the current event loop iteration at the earliest, so that the orders of one iteration
  /// share a request.
  private func pollSoon() {
    guard timer == nil, session != 0 else { return }
    let delay =
      consecutiveFailures == 0
      ? .zero : min(Self.maxBackoff, Self.initialBackoff * (1 << min(consecutiveFailures - 1, 8)))
    var due = loop.now + delay
    if let lastResponse, evadesProbes() { due = max(due, lastResponse + Self.evasivePause) }
    timer = loop.schedule(at: due) { [weak self] in
      self?.timer = nil
      self?.poll()
    }
  }

  /// Sends a poll with the pending orders and overrides, and schedules the next poll when this one ends.
  private func poll() {
    let hasDataToSend = stream.hasUnsentItems || !overrides.isEmpty || consecutiveFailures > 0
    // One poll stays pending at the node. A second one is allowed only to deliver data, or to retry after a failure.
    guard polls.count < (hasDataToSend ? 2 : 1) else { return }
    guard var request = makeRequest() else { return }
    var message = LeaseMessage(session: session)
    message.received = stream.received
    message.offset = stream.offset
    message.nodeTimestamp = nodeTimestamp
    message.orders = stream.nextItems()
    message.overrides = Array(overrides.values.prefix(4))
    request.headers.add("Content-Type", "application/json")
    request.body = .bytes(message.bytes)
    request.isIdempotent = true
    request.timeout = GateLimits.pollTimeout * 2
    request.maxBodyBytes = LeaseMessage.maxBytes
    lastPollNumber += 1
    var status = 0
    var headers = HTTPHeaders()
    var body = [UInt8]()
    polls[lastPollNumber] = client.start(
      request,
      onHead: {
        status = $0.status
        headers = $0.headers
      }, onBody: { body += $0 },
      onEnd: { [weak self, number = lastPollNumber, sent = message.overrides] result in
        guard let self, polls.removeValue(forKey: number) != nil else { return }
        if case .failure(let error) = result {
          fail(error.message, isRefused: error.isRefused)
        } else if status == 200, let response = LeaseMessage(body) {
          // The node has confirmed the overrides that were sent. Keep those that have changed since.
          for override in sent where overrides[override.batch] == override { overrides[override.batch] = nil }
          handle(response)
        } else {
          fail("its response with status \(status) is not a lease message", isRefused: false)
          if let holder = ClaimHolder(status: status, headers: headers, body: body) { onEvent(.replaced(by: holder)) }
        }
        pollSoon()
      })
  }

  private func handle(_ response: LeaseMessage) {
    guard response.session == session else {
      consecutiveFailures += 1
      return onEvent(.reset)
    }
    consecutiveFailures = 0
    consecutiveRefusals = 0
    nodeTimestamp = max(nodeTimestamp, response.nodeTimestamp)
    lastResponse = loop.now
    // A poll that was scheduled before this response would follow it too soon.
    if evadesProbes() { timer.take()?.cancel() }
    onEvent(.reports(stream.accept(response.reports, from: response.offset, acknowledging: response.received)))
  }

  /// Counts a failed poll, and reports an event if the failures persist.
  ///
  /// - Parameter isRefused: whether the connection was refused.
  private func fail(_ cause: String, isRefused: Bool) {
    consecutiveFailures = consecutiveFailures + 1
    consecutiveRefusals = isRefused ? consecutiveRefusals + 1 : 0
    if consecutiveRefusals >= Self.maxRefusals { return onEvent(.refused) }
    if consecutiveFailures == Self.failureReportThreshold { onEvent(.failing(cause)) }
  }
}
