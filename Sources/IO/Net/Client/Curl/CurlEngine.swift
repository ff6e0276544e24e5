import HTTP
import Loop

/// One of the HTTP client's two engines (HTTP implementations). It uses libcurl to perform the requests that the
/// built-in `HTTP1Engine` cannot, such as those through a SOCKS proxy. libcurl is initialized at the first such
/// request, so a process that makes none avoids its memory and startup cost.
///
/// Each transfer (request in progress) borrows an `EasyHandle` from this engine's pool, and runs on `multi`.
///
/// Guarded by: the event loop of its client.
final class CurlEngine {
  var dnsCache = CurlDNSCache()

  private let loop: EventLoop
  private let reentrancy: ReentrancyGuard
  /// The number of connections that libcurl may keep open in addition to one per active transfer.
  private let maxIdleConnections: Int
  private let reclaimSockets: () -> Bool
  private var startedMulti: CurlMulti?
  private var pooledHandles: [EasyHandle] = []
  private var activeHandleCount = 0

  /// - Parameter reclaimSockets: called when the process is out of file descriptors. It frees some if it can, and
  ///   returns whether it did.
  init(
    _ configuration: HTTPClientConfiguration, reentrancy: ReentrancyGuard, on loop: EventLoop,
    reclaimSockets: @escaping () -> Bool
  ) {
    self.loop = loop
    self.reentrancy = reentrancy
    self.reclaimSockets = reclaimSockets
    maxIdleConnections = max(1, configuration.maxConnections / ClientLimits.curlIdleDivisor)
  }

  /// Returns whether libcurl, rather than the client's own decoder, must decompress the response. That decoder does not
  /// support `br` or `zstd`. libcurl is therefore needed if the server recently sent such a coding unrequested, or if
  /// the request accepts one of them but neither `gzip` nor `deflate`.
  static func mustDecode(_ transfer: HTTPTransfer, on route: Route) -> Bool {
    guard transfer.request.acceptsCompression else { return false }
    if route.target.usesCurlOnlyEncoding(at: transfer.client.loop.now) { return true }
    return !transfer.request.headers.isEmpty
      && AcceptedCodings(transfer.request.headers)?.requiresUnsupportedCoding == true
  }

  var isStarted: Bool { startedMulti != nil }

  var connections: HTTPClientStatistics.Connections {
    guard let sockets = startedMulti?.sockets else { return HTTPClientStatistics.Connections() }
    return HTTPClientStatistics.Connections(open: sockets.openCount, opened: sockets.totalOpened)
  }

  /// The libcurl multi handle, which runs all transfers. It is created on first use.
  var multi: CurlMulti {
    if let startedMulti { return startedMulti }
    let multi = CurlMulti(loop: loop, reentrancy: reentrancy)
    multi.sockets.reclaimDescriptors = reclaimSockets
    multi.sockets.onWatchFailure = { handle, error in handle.exchange?.transfer.fail(.connect, "\(error)") }
    startedMulti = multi
    return multi
  }

  func acquireHandle() -> EasyHandle {
    activeHandleCount += 1
    multi.limitConnections(to: activeHandleCount + maxIdleConnections)
    return pooledHandles.popLast() ?? EasyHandle(sockets: multi.sockets)
  }

  /// Stops the handle's transfer, and returns the handle to the pool unless the pool is full.
  func release(_ handle: EasyHandle) {
    // If the handle is still queued, libcurl has not seen its `CURLOPT_RESOLVE` entries. They are put back in
    // `dnsCache`, so that a later transfer delivers them.
    if handle.isQueued { dnsCache.restore(handle.resolveEntries) }
    multi.remove(handle)
    handle.releaseTransferState()
    activeHandleCount -= 1
    multi.limitConnections(to: activeHandleCount + maxIdleConnections)
    if pooledHandles.count < ClientLimits.maxPooledHandles { pooledHandles.append(handle) }
  }

  /// Shuts the engine down. Every handle must have been released.
  func close() {
    pooledHandles = []
    startedMulti?.close()
  }
}
