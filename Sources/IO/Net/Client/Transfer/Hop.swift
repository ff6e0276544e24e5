import Clockwork
import HTTP
import Loop

/// One request of a transfer: its route, and what it holds until it ends.
///
/// Guarded by: the loop of its client.
final class Hop {
  /// The queue that the hop waits in, or the engine that carries it.
  enum Holder {
    case none
    case lookup(HostLookup)
    case slotQueue
    case poolQueue(HostPool)
    case dial(HTTP1Dial)
    case connection(HTTP1Connection)
    case curl(CurlExchange)
  }

  let route: Route
  /// The value of its `Cookie` header: the jar's cookies and the request's own.
  @exclusivity(unchecked) private(set) var cookies: [UInt8]?
  /// When it left the last queue before its connection.
  var startedAt: Instant
  /// Only its transfer sets this.
  @exclusivity(unchecked) var holder = Holder.none
  @exclusivity(unchecked) var hasSlot = false
  @exclusivity(unchecked) private var permit: (any RequestPermit)?
  /// Set while it waits for its request's `notBefore`.
  @exclusivity(unchecked) var startTimer: LoopTimer?
  private var sentAt: Instant?
  private var outcome: HopOutcome?

  init(_ route: Route, at now: Instant) {
    (self.route, startedAt) = (route, now)
    route.retain()
  }

  /// Whether its engine has transmitted any of the request.
  var isSent: Bool {
    switch holder {
    case .connection(let connection): connection.hasSent
    case .curl(let exchange): exchange.hasSent
    case .none, .lookup, .slotQueue, .poolQueue, .dial: false
    }
  }

  var awaitsDelivery: Bool { if case .connection(let connection) = holder { connection.awaitsDelivery } else { false } }

  /// Runs after the queues, so that the jar is read as late as possible.
  func loadCookies(from jar: (any CookieSource)?, for url: String, adding headers: HTTPHeaders) {
    let stored = jar?.field(for: route.cookiePlace(url))
    cookies = stored == nil && headers.isEmpty ? nil : CookieField.value(headers, jar: stored)
  }

  // MARK: The gate

  var isGated: Bool { permit != nil }

  func enter(_ gate: (any RequestGate)?) { permit = gate?.permit(host: route.target.host, port: route.target.port) }
  func admit(orResume resume: @escaping () -> Void) -> Bool { permit?.admit(orResume: resume) ?? true }
  func clearToSend(orResume resume: @escaping () -> Void) -> Bool { permit?.clearToSend(orResume: resume) ?? true }

  func didSend() {
    guard let permit else { return }
    sentAt = MonotonicClock.now
    permit.didSend()
  }

  func didReceive(_ head: borrowing HTTPClientResponse.Head) {
    guard let sentAt else { return }
    outcome = .response(status: head.status, headers: head.headers, latency: MonotonicClock.now - sentAt)
  }

  /// The server closed the connection during the TLS handshake, as one that is killed does, or a TCP load balancer
  /// without a backend. Other TLS failures say nothing about the host's health.
  func didLoseHandshake() { outcome = .connectionFailed }

  // MARK: Ending

  /// Leaves its queue or engine. An unfinished response ends with its connection.
  func detach(_ transfer: HTTPTransfer) {
    switch exchange(&holder, with: .none) {
    case .none: break
    case .lookup(let lookup): lookup.cancel()
    case .slotQueue: transfer.client.slots.cancel(transfer, at: route.target.slots)
    case .poolQueue(let pool): pool.cancel(transfer)
    case .dial(let dial): dial.pool.cancel(dial)
    case .connection(let connection): connection.release(transfer)
    case .curl(let exchange): exchange.close()
    }
  }

  /// The gate learns the outcome before the slot is freed, so that a `Retry-After` applies to the next request.
  func release(in client: HTTPClient, failure: HTTPClientError.Code? = nil) {
    startTimer.take()?.cancel()
    if let permit = permit.take() {
      let fallback: HopOutcome =
        switch failure {
        case .timeout: .timedOut
        case .connect, .closed: .connectionFailed
        default: .abandoned
        }
      permit.finish(outcome ?? fallback)
    }
    route.release()
    if exchange(&hasSlot, with: false) { client.slots.release(route.target.slots) }
  }
}
