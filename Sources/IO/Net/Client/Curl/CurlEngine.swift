import HTTP
import Loop

/// The libcurl-based engine, which performs the requests that `HTTP1Engine` cannot. libcurl is initialized at the first
/// such request, so a process that makes none avoids its memory and startup cost.
///
/// Guarded by: the event loop of its client.
final class CurlEngine {
  var names = CurlDNSCache()

  private let loop: EventLoop
  private let nesting: ReentrancyGuard
  /// The number of connections that libcurl may keep open in addition to one per active transfer.
  private let idleLimit: Int
  private let reclaimSockets: () -> Bool
  private var startedMulti: CurlMulti?
  private var pooledHandles: [EasyHandle] = []
  private var activeHandles = 0

  /// - Parameter reclaimSockets: called when the process is out of file descriptors. It frees some if it can, and
  ///   returns whether it did.
  init(
    _ configuration: HTTPClientConfiguration, nesting: ReentrancyGuard, on loop: EventLoop,
    reclaimSockets: @escaping () -> Bool
  ) {
    self.loop = loop
    self.nesting = nesting
    self.reclaimSockets = reclaimSockets
    idleLimit = max(1, configuration.maxConnections / ClientLimits.curlIdleDivisor)
  }

  /// Returns whether libcurl must decompress the response, because it may have a content coding that the client's own
  /// decoder does not support: `br` or `zstd`.
  static func mustDecode(_ transfer: HTTPTransfer, on route: Route) -> Bool {
    guard transfer.request.acceptsCompression else { return false }
    if route.target.usesCurlOnlyEncoding(at: transfer.client.loop.now) { return true }
    return !transfer.request.headers.isEmpty && AcceptedCodings(transfer.request.headers)?.requiresOtherCoding == true
  }

  var isStarted: Bool { startedMulti != nil }

  var connections: HTTPClientStatistics.Connections {
    guard let sockets = startedMulti?.sockets else { return HTTPClientStatistics.Connections() }
    return HTTPClientStatistics.Connections(open: sockets.connections, opened: sockets.opened)
  }

  /// The libcurl multi handle, which runs all transfers. It is created on first use.
  var multi: CurlMulti {
    if let startedMulti { return startedMulti }
    let multi = CurlMulti(loop: loop, nesting: nesting)
    multi.sockets.reclaimDescriptors = reclaimSockets
    multi.sockets.onWatchFailure = { handle, error in handle.exchange?.transfer.fail(.connect, "\(error)") }
    startedMulti = multi
    return multi
  }

  func acquireHandle() -> EasyHandle {
    activeHandles += 1
    multi.limitConnections(to: activeHandles + idleLimit)
    return pooledHandles.popLast() ?? EasyHandle(sockets: multi.sockets)
  }

  /// Stops the handle's transfer, and returns the handle to the pool.
  func release(_ handle: EasyHandle) {
    // A handle that is still queued never reached libcurl, so its DNS cache updates must go with a later transfer.
    if handle.isQueued { names.restore(handle.resolveEntries) }
    multi.remove(handle)
    handle.releaseTransferState()
    activeHandles -= 1
    multi.limitConnections(to: activeHandles + idleLimit)
    if pooledHandles.count < ClientLimits.pooledHandles { pooledHandles.append(handle) }
  }

  /// Shuts the engine down. Every handle must have been released.
  func close() {
    pooledHandles = []
    startedMulti?.close()
  }
}
