import HTTP
import Loop

/// The libcurl-based engine, which performs the requests that `HTTP1Engine` cannot. libcurl is initialized at the first
/// such request, so a process that makes none avoids its memory and startup cost.
///
/// Guarded by: the event loop of its client.
final class CurlEngine {
  var names = CurlNameCache()

  private let loop: EventLoop
  private let nesting: Nesting
  private let idleLimit: Int
  private let reclaimSockets: () -> Bool
  private var startedMulti: CurlMulti?
  private var spareHandles: [EasyHandle] = []
  private var activeHandles = 0

  /// - Parameter reclaimSockets: called when the process is out of file descriptors. It frees some if it can, and
  ///   returns whether it did.
  init(
    _ configuration: HTTPClientConfiguration, nesting: Nesting, on loop: EventLoop,
    reclaimSockets: @escaping () -> Bool
  ) {
    (self.loop, self.nesting, self.reclaimSockets) = (loop, nesting, reclaimSockets)
    idleLimit = max(1, configuration.maxConnections / ClientLimits.curlIdleDivisor)
  }

  /// Returns whether the response may have a content coding that only libcurl decodes: `br` or `zstd`.
  static func mustDecode(_ transfer: HTTPTransfer, on route: Route) -> Bool {
    guard transfer.request.acceptsCompression else { return false }
    if route.target.usesForeignEncoding(at: transfer.client.loop.now) { return true }
    return !transfer.request.headers.isEmpty && AcceptedCodings(transfer.request.headers)?.wantsOther == true
  }

  var isStarted: Bool { startedMulti != nil }

  var connections: HTTPClientFigures.Connections {
    guard let sockets = startedMulti?.sockets else { return HTTPClientFigures.Connections() }
    return HTTPClientFigures.Connections(open: sockets.connections, opened: sockets.opened)
  }

  var multi: CurlMulti {
    if let startedMulti { return startedMulti }
    let multi = CurlMulti(loop: loop, nesting: nesting)
    multi.sockets.exhausted = reclaimSockets
    multi.sockets.failed = { handle, error in handle.exchange?.transfer.fail(.connect, "\(error)") }
    startedMulti = multi
    return multi
  }

  func takeHandle() -> EasyHandle {
    activeHandles += 1
    multi.limitConnections(to: activeHandles + idleLimit)
    return spareHandles.popLast() ?? EasyHandle(sockets: multi.sockets)
  }

  func release(_ handle: EasyHandle) {
    if handle.isQueued { names.restore(handle.names) }
    multi.remove(handle)
    handle.letGo()
    activeHandles -= 1
    multi.limitConnections(to: activeHandles + idleLimit)
    if spareHandles.count < ClientLimits.pooledHandles { spareHandles.append(handle) }
  }

  /// Shuts the engine down. Every handle must have been released.
  func close() {
    spareHandles = []
    startedMulti?.close()
  }
}
