import Clockwork
import HTTP
package import Loop

/// An HTTP client on one event loop, with connection pools, streamed responses, timeouts, redirects and proxies.
///
/// Each request runs as an `HTTPTransfer`, which consists of one or more hops: the initial request, and one more for
/// each redirect or authentication retry. The client owns the components that all transfers share: `OriginTable` maps a
/// URL to its `Route` (the origin and the proxy, if any), `ConnectionSlots` limits concurrency, and one of two engines
/// performs each hop. The built-in `HTTP1Engine` handles nearly all hops and the libcurl-based `CurlEngine` the rest;
/// callers cannot see which one ran.
///
/// Guarded by: the event loop's thread; each entry point from another module asserts it.
package final class HTTPClient: @unchecked Sendable {
  package let loop: EventLoop
  package let configuration: HTTPClientConfiguration
  /// Postpones work that is unsafe inside an engine's callbacks, such as closing a connection that is being parsed.
  /// Work passed to `runOrDefer` during a `withEngineOnStack` call runs when the outermost such call returns.
  let reentrancy = ReentrancyGuard()
  let decoders = ContentDecoderPool()
  let origins: OriginTable
  /// The limits on requests in flight, per host and in total. Each running hop holds one slot.
  let slots: ConnectionSlots
  /// Pauses downloads while the memory budget for response bodies is full; nil if there is no budget.
  let throttle: BodyThrottle?
  let http1: HTTP1Engine
  let curl: CurlEngine
  let deferredTimers: DeferredTimers

  @exclusivity(unchecked) private var transfers: [HTTPTransfer] = []
  private var isClosed = false
  private var startedCount = 0
  private var errorCounts: [HTTPClientError.Code: Int] = [:]

  /// Creates a client. Call this on the event loop's thread, and call `close()` before releasing the client.
  package init(loop: EventLoop, configuration: HTTPClientConfiguration = HTTPClientConfiguration()) {
    loop.assertCurrent()
    self.loop = loop
    self.configuration = configuration
    deferredTimers = DeferredTimers(on: loop)
    slots = ConnectionSlots(configuration, on: loop)
    throttle = configuration.bodyBudget.map { BodyThrottle($0, on: loop) }
    http1 = HTTP1Engine(configuration, slots: slots, on: loop)
    curl = CurlEngine(configuration, reentrancy: reentrancy, on: loop) { [http1] in http1.reclaimSockets() }
    origins = OriginTable { [curl] in curl.dnsCache.evict($0) }
  }

  deinit { assert(isClosed, "an HTTPClient was released without close()") }

  /// The number of transfers that have not ended, queued ones included.
  package var transferCount: Int { transfers.count }

  /// The number of open connections, idle ones included, and the total number ever opened.
  package var connectionCounts: (open: Int, opened: Int) {
    (http1.connections.open + curl.connections.open, http1.connections.opened + curl.connections.opened)
  }

  package var statistics: HTTPClientStatistics {
    loop.assertCurrent()
    var statistics = HTTPClientStatistics()
    statistics.running = slots.inUse
    statistics.waiting = transfers.count - slots.inUse
    statistics.started = startedCount
    statistics.errors = errorCounts
    statistics.builtIn = http1.connections
    statistics.libcurl = curl.connections
    return statistics
  }

  /// Starts a request whose response is streamed. The callbacks run on the loop, never before this method returns;
  /// `onEnd` is called exactly once.
  @discardableResult
  package func start(
    _ request: HTTPClientRequest,
    onHead: @escaping (HTTPClientResponse.Head) -> Void = { _ in },
    onBody: @escaping ([UInt8]) -> Void,
    onEnd: @escaping (Result<HTTPClientTiming, HTTPClientError>) -> Void
  ) -> HTTPTransfer {
    let transfer = HTTPTransfer(self, request)
    start(transfer, for: .streaming(TransferOwner.Callbacks(onHead: onHead, onBody: onBody, onEnd: onEnd)))
    return transfer
  }

  /// Sends a request and returns the complete response, whatever its status. Call this method from a task on the
  /// client's event loop.
  ///
  /// - Throws: the error of a failed transfer. Canceling the task closes the connection and throws an error with the
  ///   code `cancelled`.
  package func fetch(
    _ request: consuming HTTPClientRequest, isolation: isolated (any Actor)? = #isolation
  ) async throws(HTTPClientError) -> HTTPClientResponse {
    let transfer = transfer(for: request)
    await run(transfer)
    return try transfer.takeResponse()
  }

  /// Creates a transfer without starting it. Calling this method, then `run`, then `HTTPTransfer.takeResponse` is
  /// equivalent to calling `fetch`, but uses less memory. While suspended in `run`, a task holds only a reference to
  /// the transfer instead of a request and a response, which makes its async frames three kilobytes smaller.
  package func transfer(
    for request: consuming HTTPClientRequest, observer: (any TransferObserver)? = nil
  ) -> HTTPTransfer {
    HTTPTransfer(self, consume request, observer: observer)
  }

  /// Starts a transfer and awaits its end.
  package func run(_ transfer: HTTPTransfer, isolation: isolated (any Actor)? = #isolation) async {
    await withTaskCancellationHandler {
      _ = isolation  // Capturing `isolation` gives this closure the caller's isolation, which saves two executor hops.
      await withUnsafeContinuation { start(transfer, for: .awaiting($0)) }
    } onCancel: {
      // If the task is canceled on the event loop's thread, the transfer is stopped right here rather than in a later
      // job. When many tasks are canceled together, a transfer that was not yet stopped could start on the connection
      // slot that another canceled transfer has just freed.
      if loop.isCurrent { transfer.failSoon(.cancelled, "cancelled") } else { loop.execute { transfer.cancel() } }
    }
  }

  /// Fails every transfer with the code `cancelled` and closes every connection. If called from `onHead` or `onBody`,
  /// this takes effect right after the callback returns.
  package func close() {
    loop.assertCurrent()
    guard !exchange(&isClosed, with: true) else { return }
    // All transfers are stopped before any of them completes, so that none acquires a slot freed by another.
    reentrancy.withEngineOnStack {
      for transfer in transfers { transfer.fail(.cancelled, "the client was closed") }
      reentrancy.runOrDefer { [self] in
        deferredTimers.close()
        origins.close()
        curl.close()
        http1.close()
      }
    }
  }

  // MARK: Transfer bookkeeping and SSRF checks

  private func start(_ transfer: HTTPTransfer, for owner: TransferOwner) {
    loop.assertCurrent()
    transfer.index = transfers.count
    transfers.append(transfer)
    startedCount += 1
    if isClosed { transfer.fail(.cancelled, "the client is closed") }
    transfer.start(for: owner)
  }

  /// Removes a transfer that has ended from `transfers`, and counts its failure, if any.
  func remove(_ transfer: HTTPTransfer, failure: HTTPClientError.Code?) {
    if let failure { errorCounts[failure, default: 0] += 1 }
    let last = transfers.removeLast()
    guard last !== transfer else { return }
    transfers[transfer.index] = last
    last.index = transfer.index
  }

  /// Returns the reason why a hop must not start, or nil if it may. There are two kinds of reason:
  /// - The SSRF rules forbid the resolved addresses that the hop would connect to.
  /// - The request goes to a cluster member (a process of this program's own cluster), but `HTTP1Engine` cannot send
  ///   it. Only that engine verifies the certificate against the member's name.
  func denial(of route: Route, for transfer: HTTPTransfer) -> String? {
    if transfer.request.memberName != nil, configuration.engines == .libcurl || route.dialed.addresses.all.isEmpty {
      return "the built-in HTTP client cannot connect to this member's address"
    }
    if transfer.request.forbidsPrivateAddresses, PrivateAddresses.scope(of: route) != .public {
      transfer.request.addressLog?.recordRefusal()
      return PrivateAddresses.denialMessage
    }
    guard !transfer.request.isClusterInternal else { return nil }
    return configuration.targetGuard.denial(of: route, after: transfer.redirects)
  }

  /// Returns the reason why a transfer must not connect to `address`, or nil if it may. The address belongs to
  /// `route.dialed`. The check in `denial(of:for:)` is not enough, because DNS may have returned other addresses since
  /// the hop started.
  func denial(ofDialing address: SocketAddress, on route: Route, for transfer: HTTPTransfer) -> String? {
    if transfer.request.forbidsPrivateAddresses, transfer.request.proxy == nil, PrivateAddresses.contain(address) {
      transfer.request.addressLog?.recordRefusal()
      return PrivateAddresses.denialMessage
    }
    guard !transfer.request.isClusterInternal else { return nil }
    return configuration.targetGuard.denial(ofDialing: address, on: route, after: transfer.redirects)
  }
}
