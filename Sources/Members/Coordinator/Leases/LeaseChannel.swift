import Clockwork
import Gate
import HTTP
import Loop
import Messages
import Net

/// The coordinator's end of the lease channel to one node. One poll always waits at the node for reports. Orders travel
/// in a second poll, which ends the first.
///
/// Guarded by: the loop's thread.
final class LeaseChannel: @unchecked Sendable {
  enum Event {
    case reports(ArraySlice<LeaseReport>)
    /// The node does not know the session.
    case reset
    /// Nothing listens at the node's address any more.
    case refused
    /// The node obeys another process.
    case replaced(by: ClaimHolder)
    /// Polls keep failing. Reported once until one succeeds.
    case failing(String)
  }

  private static let firstBackoff = Duration.milliseconds(50)
  private static let longestBackoff = Duration.seconds(1)
  private static let refusalsOfEndedProcess = 3
  private static let notableFailures = 8
  private static let evasivePause = ClaimRequest.probeTimeout + .seconds(1)

  /// A node reports a coordinator as active if it polls again within the probe's timeout. While this is true it polls
  /// later, so that an elected successor does not take it for a twin. The node's leases are still renewed.
  var evadesProbes: () -> Bool = { false }

  private let client: HTTPClient
  private let loop: EventLoop
  private let makeRequest: () -> HTTPClientRequest?
  private let onEvent: (Event) -> Void
  /// Random, because it must differ from the sessions of earlier processes. 0 while the channel is closed.
  private var session = 0
  private var stream = LeaseStream<LeaseOrder>()
  private var stamp = 0
  /// By batch, until the node has confirmed them.
  private var overrides: [String: BatchOverride] = [:]
  private var polls: [Int: HTTPTransfer] = [:]
  private var lastResponse: Instant?
  private var lastPoll = 0
  private var failures = 0
  private var refusals = 0
  private var timer: LoopTimer?

  /// - Parameter makeRequest: nil once the coordinator is gone.
  init(
    client: HTTPClient, on loop: EventLoop, makeRequest: @escaping () -> HTTPClientRequest?,
    onEvent: @escaping (Event) -> Void
  ) {
    (self.client, self.loop, self.makeRequest, self.onEvent) = (client, loop, makeRequest, onEvent)
  }

  /// Begins a new session, and discards the orders of the previous one.
  func open() {
    close()
    (session, stream, stamp) = (.random(in: 1..<1 << 52), LeaseStream(), 0)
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

  /// After this turn, so that its orders share one request.
  private func pollSoon() {
    guard timer == nil, session != 0 else { return }
    let delay = failures == 0 ? .zero : min(Self.longestBackoff, Self.firstBackoff * (1 << min(failures - 1, 8)))
    var due = loop.now + delay
    if let lastResponse, evadesProbes() { due = max(due, lastResponse + Self.evasivePause) }
    timer = loop.schedule(at: due) { [weak self] in
      self?.timer = nil
      self?.poll()
    }
  }

  private func poll() {
    let hasNews = stream.hasNews || !overrides.isEmpty || failures > 0
    guard polls.count < (hasNews ? 2 : 1) else { return }
    guard var request = makeRequest() else { return }
    var message = LeaseMessage(session: session)
    (message.received, message.offset, message.nodeTimestamp) = (stream.received, stream.offset, stamp)
    (message.orders, message.overrides) = (stream.nextItems(), Array(overrides.values.prefix(4)))
    request.headers.add("Content-Type", "application/json")
    (request.body, request.isIdempotent) = (.bytes(message.bytes), true)
    (request.timeout, request.maxBodyBytes) = (GateLimits.poll * 2, LeaseMessage.maxBytes)
    lastPoll += 1
    var (status, headers, body) = (0, HTTPHeaders(), [UInt8]())
    polls[lastPoll] = client.start(
      request, onHead: { (status, headers) = ($0.status, $0.headers) }, onBody: { body += $0 },
      onEnd: { [weak self, number = lastPoll, sent = message.overrides] result in
        guard let self, polls.removeValue(forKey: number) != nil else { return }
        if case .failure(let error) = result {
          fail(error.message, isRefused: error.isRefused)
        } else if status == 200, let response = LeaseMessage(body) {
          for override in sent where overrides[override.batch] == override { overrides[override.batch] = nil }
          take(response)
        } else {
          fail("its response with status \(status) is not a lease message", isRefused: false)
          if let holder = ClaimHolder(status: status, headers: headers, body: body) { onEvent(.replaced(by: holder)) }
        }
        pollSoon()
      })
  }

  private func take(_ response: LeaseMessage) {
    guard response.session == session else {
      failures += 1
      return onEvent(.reset)
    }
    (failures, refusals, stamp, lastResponse) = (0, 0, max(stamp, response.nodeTimestamp), loop.now)
    // A poll that was scheduled before this response would follow it too soon.
    if evadesProbes() { timer.take()?.cancel() }
    onEvent(.reports(stream.accept(response.reports, from: response.offset, acknowledging: response.received)))
  }

  private func fail(_ cause: String, isRefused: Bool) {
    (failures, refusals) = (failures + 1, isRefused ? refusals + 1 : 0)
    if refusals >= Self.refusalsOfEndedProcess { return onEvent(.refused) }
    if failures == Self.notableFailures { onEvent(.failing(cause)) }
  }
}
