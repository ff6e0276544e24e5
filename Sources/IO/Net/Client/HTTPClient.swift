import Clockwork
import HTTP
package import Loop

/// An HTTP client on one event loop, with connection pools, streamed responses, timeouts, redirects and proxies.
///
/// It owns the parts that transfers share. Each `HTTPTransfer` moves through them by itself: `OriginTable` finds its
/// route, `ConnectionSlots` bounds its concurrency, and one of two engines carries it. `HTTP1Engine` takes nearly all
/// requests and `CurlEngine` the rest; callers cannot tell which one ran.
/// Guarded by: the loop's thread; each entry from another module asserts it.
package final class HTTPClient: @unchecked Sendable {
  package let loop: EventLoop
  package let configuration: HTTPClientConfiguration
  let nesting = Nesting()
  let decoders = ContentDecoderPool()
  let origins: OriginTable
  let slots: ConnectionSlots
  let throttle: BodyThrottle?
  let http1: HTTP1Engine
  let curl: CurlEngine
  let deferredTimers: DeferredTimers

  @exclusivity(unchecked) private var transfers: [HTTPTransfer] = []
  private var isClosed = false
  private var begun = 0
  private var errors: [HTTPClientError.Code: Int] = [:]

  /// Call it on the loop's thread, and call `close()` before releasing the client.
  package init(loop: EventLoop, configuration: HTTPClientConfiguration = HTTPClientConfiguration()) {
    loop.assertCurrent()
    (self.loop, self.configuration) = (loop, configuration)
    deferredTimers = DeferredTimers(on: loop)
    slots = ConnectionSlots(configuration, on: loop)
    throttle = configuration.bodies.map { BodyThrottle($0, on: loop) }
    http1 = HTTP1Engine(configuration, slots: slots, on: loop)
    curl = CurlEngine(configuration, nesting: nesting, on: loop) { [http1] in http1.reclaimSockets() }
    origins = OriginTable { [curl] in curl.names.forget($0) }
  }

  deinit { assert(isClosed, "an HTTPClient was released without close()") }

  /// Transfers that have not ended, waiting ones included.
  package var transferCount: Int { transfers.count }

  /// Connections that are open, idle ones included, and how many were ever opened.
  package var connectionCounts: (open: Int, opened: Int) {
    (http1.connections.open + curl.connections.open, http1.connections.opened + curl.connections.opened)
  }

  package var figures: HTTPClientFigures {
    loop.assertCurrent()
    var figures = HTTPClientFigures()
    (figures.running, figures.waiting) = (slots.inUse, transfers.count - slots.inUse)
    (figures.begun, figures.errors, figures.own, figures.libcurl) = (begun, errors, http1.connections, curl.connections)
    return figures
  }

  /// Starts a request whose response is streamed. The callbacks run on the loop, after this returns; `onEnd` is called
  /// exactly once.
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

  /// Awaits a whole response, whatever its status. Call it in a task of the client's loop.
  ///
  /// - Throws: `cancelled` when the task is cancelled, which closes the connection.
  package func fetch(
    _ request: consuming HTTPClientRequest, isolation: isolated (any Actor)? = #isolation
  ) async throws(HTTPClientError) -> HTTPClientResponse {
    let transfer = transfer(for: request)
    await run(transfer)
    return try transfer.takeResponse()
  }

  /// With `run` and `HTTPTransfer.takeResponse`, this is `fetch` in three steps. The suspended task then holds one
  /// reference instead of a request and a response, which saves three kilobytes of frames.
  package func transfer(
    for request: consuming HTTPClientRequest, observer: (any TransferObserver)? = nil
  ) -> HTTPTransfer {
    HTTPTransfer(self, consume request, observer: observer)
  }

  /// Starts a transfer and awaits its end.
  package func run(_ transfer: HTTPTransfer, isolation: isolated (any Actor)? = #isolation) async {
    await withTaskCancellationHandler {
      _ = isolation  // Captured so that the closure is isolated like its caller, which saves two enqueues.
      await withUnsafeContinuation { start(transfer, for: .awaiting($0)) }
    } onCancel: {
      // On the loop it stops at once, so that it cannot take a slot which another cancelled transfer frees.
      if loop.isCurrent { transfer.failSoon(.cancelled, "cancelled") } else { loop.execute { transfer.cancel() } }
    }
  }

  /// Ends every transfer with the code `cancelled` and closes every connection. From within `onHead` and `onBody`, that
  /// happens right after they return.
  package func close() {
    loop.assertCurrent()
    guard !exchange(&isClosed, with: true) else { return }
    // All stop before any ends, so that none takes over a freed slot.
    nesting.inside {
      for transfer in transfers { transfer.fail(.cancelled, "the client was closed") }
      nesting.afterwards { [self] in
        deferredTimers.close()
        origins.close()
        curl.close()
        http1.close()
      }
    }
  }

  // MARK: For transfers

  private func start(_ transfer: HTTPTransfer, for owner: TransferOwner) {
    loop.assertCurrent()
    transfer.index = transfers.count
    transfers.append(transfer)
    begun += 1
    if isClosed { transfer.fail(.cancelled, "the client is closed") }
    transfer.start(for: owner)
  }

  func remove(_ transfer: HTTPTransfer, failure: HTTPClientError.Code?) {
    if let failure { errors[failure, default: 0] += 1 }
    let last = transfers.removeLast()
    guard last !== transfer else { return }
    transfers[transfer.index] = last
    last.index = transfer.index
  }

  /// Why a hop must not start. It is checked for each hop, with the addresses that would be dialled.
  func denial(of route: Route, for transfer: HTTPTransfer) -> String? {
    if transfer.request.member != nil, configuration.engines == .libcurl || route.dialled.addresses.all.isEmpty {
      return "the built-in HTTP client cannot connect to this member's address"
    }
    if transfer.request.forbidsPrivateAddresses, PrivateAddresses.reach(of: route) != .public {
      transfer.request.addressLog?.recordRefusal()
      return PrivateAddresses.denial
    }
    return transfer.request.isOfCluster ? nil : configuration.targets?.denial(of: route)
  }

  /// The same for one address of the host or the proxy. The addresses may have changed since the hop started.
  func denial(of host: String, at address: SocketAddress, for transfer: HTTPTransfer) -> String? {
    if transfer.request.forbidsPrivateAddresses, transfer.request.proxy == nil, PrivateAddresses.contain(address) {
      transfer.request.addressLog?.recordRefusal()
      return PrivateAddresses.denial
    }
    return transfer.request.isOfCluster ? nil : configuration.targets?.denial(of: host, at: address)
  }
}
