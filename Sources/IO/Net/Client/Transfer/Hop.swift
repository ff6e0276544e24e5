import Clockwork
import HTTP
import Loop

/// A single request/response exchange of an `HTTPTransfer` (an HTTP request in progress): the initial request, a
/// redirect or an authentication retry. It tracks the route (the target host and the proxy, if any) and the resources
/// that must be released when the hop ends.
///
/// One resource is a slot, which counts toward the client's limits on requests in flight. If the request has a gate
/// (`RequestGate`, an admission control hook such as a rate limiter), another is a permit: the object through which the
/// hop asks the gate whether it may proceed, and reports its outcome.
///
/// Guarded by: the client's event loop.
final class Hop {
  /// The stage that the hop is in. The associated value is the object that holds the hop during that stage. `detach`
  /// removes the hop from that object.
  /// - `lookup`: waiting for DNS.
  /// - `poolQueue`, `dial`: waiting for a connection from the pool, or for a new one to be established.
  /// - `connection`, `curl`: being run by the built-in HTTP/1.1 implementation, or by libcurl.
  enum Stage {
    case none
    case lookup(HostLookup)
    // The hop is waiting for a slot, because too many requests are in flight to its host or in total.
    case slotQueue
    case poolQueue(HTTP1ConnectionPool)
    case dial(HTTP1Dial)
    case connection(HTTP1Connection)
    case curl(CurlExchange)
  }

  let route: Route
  /// The value of the `Cookie` header: the cookie jar's cookies and the request's own.
  @exclusivity(unchecked) private(set) var cookies: [UInt8]?
  /// The time at which the hop left the last queue before getting its connection.
  var startedAt: Instant
  /// The hop's current stage. Outside this type, only its `HTTPTransfer` sets this.
  @exclusivity(unchecked) var stage = Stage.none
  /// Whether the hop holds a slot in `ConnectionSlots`, which limits the requests in flight.
  @exclusivity(unchecked) var hasSlot = false
  @exclusivity(unchecked) private var permit: (any RequestPermit)?
  /// The timer that runs while the hop waits for its request's `notBefore` time.
  @exclusivity(unchecked) var startTimer: LoopTimer?
  private var sentAt: Instant?
  /// The outcome to report to the request gate, once it is known.
  private var outcome: HopOutcome?

  init(_ route: Route, at now: Instant) {
    self.route = route
    startedAt = now
    route.retain()
  }

  /// Whether any bytes of the request have been sent.
  var isSent: Bool {
    switch stage {
    case .connection(let connection): connection.hasSent
    case .curl(let exchange): exchange.hasSent
    case .none, .lookup, .slotQueue, .poolQueue, .dial: false
    }
  }

  /// The address of the server that is responding. It comes from the connection, because the addresses of the host's
  /// name may have changed since that was opened (DNS rebinding).
  var serverAddress: SocketAddress? {
    guard route.proxy == nil else { return route.target.presumedAddress }
    return switch stage {
    case .connection(let connection): connection.peer
    case .curl(let exchange): exchange.peer
    case .none, .lookup, .slotQueue, .poolQueue, .dial: nil
    }
  }

  /// Whether the response is complete, but the server has not yet received the whole request body.
  var awaitsDelivery: Bool { if case .connection(let connection) = stage { connection.awaitsDelivery } else { false } }

  /// Builds the value of the `Cookie` header and stores it in `cookies`. Call this method after the hop has left all
  /// queues, so that the cookie jar is read as late as possible.
  func loadCookies(from jar: (any CookieSource)?, for url: String, adding headers: HTTPHeaders) {
    let stored = jar?.cookieHeader(for: route.cookieOrigin(url))
    cookies = stored == nil && headers.isEmpty ? nil : CookieField.value(headers, jar: stored)
  }

  // MARK: The request gate

  /// Whether a `RequestGate` limits or observes this hop.
  var isGated: Bool { permit != nil }

  /// Gets the hop's permit from `gate`.
  func enter(_ gate: (any RequestGate)?) { permit = gate?.permit(host: route.target.host, port: route.target.port) }
  /// Returns whether the gate lets the hop acquire a connection slot. If not, `resume` is called once it does.
  func admit(orResume resume: @escaping () -> Void) -> Bool { permit?.admit(orResume: resume) ?? true }
  /// Returns whether the gate lets the hop send its request. If not, `resume` is called once it does.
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

  /// Records that the server closed the connection during the TLS handshake, which is typical of a killed server or of
  /// a TCP load balancer without a backend. It is reported to the gate as a connection failure. Other TLS failures are
  /// not, because they say nothing about the host's health.
  func didCloseDuringHandshake() { outcome = .connectionFailed }

  // MARK: Ending

  /// Detaches the hop from its `stage`. If a response is unfinished, its connection is closed.
  func detach(_ transfer: HTTPTransfer) {
    switch exchange(&stage, with: .none) {
    case .none: break
    case .lookup(let lookup): lookup.cancel()
    case .slotQueue: transfer.client.slots.cancel(transfer, at: route.target.slots)
    case .poolQueue(let pool): pool.cancel(transfer)
    case .dial(let dial): dial.pool.cancel(dial)
    case .connection(let connection): connection.release(transfer)
    case .curl(let exchange): exchange.close()
    }
  }

  /// Releases the hop's gate permit, route and connection slot. The outcome is reported to the gate before the slot is
  /// freed, so that a `Retry-After` in the response already delays the request that takes the slot next.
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
