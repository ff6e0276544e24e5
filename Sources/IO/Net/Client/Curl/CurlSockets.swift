import CCurl
import CLinux
import Glibc
import Loop

/// The table of libcurl's sockets and their epoll registrations with the event loop.
///
/// Between two transfers on a keep-alive connection, libcurl removes its interest in the socket and then adds it again.
/// Instead of following each change, this table keeps the epoll registration until an unwanted event arrives. That
/// saves two system calls per request, a third of the total.
///
/// Keeping a registration is safe only if the table learns when the socket is closed:
/// - For a socket that this table opened, libcurl either calls `close(_:)`, or closes the socket itself and then
///   removes its interest (see `wasClosedWhileConnecting`). The registration can be kept.
/// - libcurl closes the sockets that it opened itself (its resolver's socket pairs) without notice. Those are
///   unregistered as soon as libcurl removes its interest.
///
/// Guarded by: the event loop's thread; libcurl is called from no other thread.
final class CurlSockets: @unchecked Sendable {
  private struct Socket {
    var watch: Watch?
    /// The events that libcurl is interested in: `CURL_POLL_IN`, `CURL_POLL_OUT` or `CURL_POLL_INOUT`; 0 for none.
    var interest: Int32 = 0
    /// The events that are registered with the event loop, in the same encoding.
    var registered: Int32 = 0
    var kind = Kind.foreign
    /// The connection record; nil until a request is sent on the socket.
    var connection: CurlConnection?
  }

  private enum Kind {
    /// A socket that libcurl opens itself and closes without notice.
    case foreign
    /// A socket to a server or proxy, opened by `open`.
    case connection
    /// libcurl's end of a `CurlRelay`, a local connection through which the client passes libcurl a response that its
    /// built-in HTTP/1.1 implementation cannot handle. It does not count as a connection to a server.
    case relay
  }

  let loop: EventLoop
  /// The sockets, indexed by file descriptor.
  private var sockets: [Socket] = []
  private var byEndpoints: [CurlConnection.Endpoints: CurlConnection] = [:]
  /// The origins (host and port) for which a keep-alive trial is in progress. In a trial, one connection is left idle
  /// briefly, to find out whether the server keeps idle connections open.
  private var originsOnTrial: Set<ObjectIdentifier> = []
  /// The file descriptors that are corked (`TCP_CORK`) until libcurl returns.
  private var corked: [Int32] = []
  /// The number of open connections, idle ones included.
  private(set) var openCount = 0
  /// The total number of connections ever opened.
  private(set) var totalOpened = 0
  /// The callback for a ready socket. It receives the file descriptor and the `CURL_CSELECT_*` bits; if no bit is set,
  /// libcurl polls the socket itself.
  var onReady: (Int32, Int32) -> Void = { _, _ in }
  /// The callback for a socket that cannot be registered with epoll because the kernel lacks the resources. The
  /// transfer on that socket would never get an event, so the callback must fail it.
  var onWatchFailure: (EasyHandle, LoopError) -> Void = { _, _ in }
  /// The callback for when the process is out of file descriptors. It returns whether it freed one.
  var reclaimDescriptors: () -> Bool = { false }

  init(loop: EventLoop) { self.loop = loop }

  /// Opens a non-blocking, close-on-exec socket for libcurl to connect. Returns -1 and sets `errno` on failure, for
  /// example when the process is out of file descriptors.
  func open(_ address: curl_sockaddr) -> Int32 {
    let flags = Int32(SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
    var descriptor = socket(address.family, address.socktype | flags, address.`protocol`)
    if descriptor < 0, errno == EMFILE, reclaimDescriptors() {
      descriptor = socket(address.family, address.socktype | flags, address.`protocol`)
    }
    guard descriptor >= 0 else { return descriptor }
    growTable(descriptor)
    // The previous socket with this descriptor number is closed, whether or not libcurl reported it.
    if sockets[Int(descriptor)].kind == .connection { openCount -= 1 }
    unregister(descriptor)
    sockets[Int(descriptor)].kind = .connection
    openCount += 1
    totalOpened += 1
    return descriptor
  }

  /// Returns the record of the connection that libcurl has chosen for a transfer, or nil if that is a `CurlRelay`
  /// connection. On the connection's first use, the record is created for the socket in `fresh` that has the same local
  /// port as `endpoints`.
  ///
  /// - Parameter fresh: the file descriptors that were opened for this transfer.
  func connection(_ endpoints: CurlConnection.Endpoints, among fresh: [Int32], to origin: Origin) -> CurlConnection? {
    if let existing = byEndpoints[endpoints] { return existing }
    for descriptor in fresh where sockets[Int(descriptor)].kind == .connection {
      guard sockets[Int(descriptor)].connection == nil, Self.localPort(of: descriptor) == endpoints.localPort else {
        continue
      }
      let connection = CurlConnection(endpoints, descriptor, to: origin, of: self)
      sockets[Int(descriptor)].connection = connection
      byEndpoints[endpoints] = connection
      return connection
    }
    return nil
  }

  /// Starts a keep-alive trial for the origin. Returns false if one is already in progress.
  func beginTrial(at origin: Origin) -> Bool { originsOnTrial.insert(ObjectIdentifier(origin)).inserted }
  func endTrial(at origin: Origin) { originsOnTrial.remove(ObjectIdentifier(origin)) }
  /// Returns whether a keep-alive trial is in progress and it is still unknown whether the origin keeps idle
  /// connections open. Until that is known, non-idempotent requests must avoid the origin's idle connections.
  func isAwaitingKeepAliveTrial(_ origin: Origin) -> Bool {
    originsOnTrial.contains(ObjectIdentifier(origin)) && !origin.keepAlive.isSafeToReuse(after: .zero)
  }

  /// Corks the socket (`TCP_CORK`) until `uncorkAll`, so that a request's head is sent together with its body.
  ///
  /// With HTTP/2, libcurl reads from the socket between sending the head and sending the body. Without the cork, a
  /// server that does not need the body could have responded and reset the stream by then, and libcurl 7.88 loses such
  /// a response.
  func cork(_ descriptor: Int32) {
    guard corked.last != descriptor else { return }
    corked.append(descriptor)
    Self.set(isCorked: true, descriptor)
  }

  /// Uncorks the sockets after libcurl has returned. This is harmless if a descriptor has been closed and reused since.
  func uncorkAll() {
    guard !corked.isEmpty else { return }
    for descriptor in corked { Self.set(isCorked: false, descriptor) }
    corked.removeAll(keepingCapacity: corked.count <= 1024)
  }

  private static func set(isCorked: Bool, _ descriptor: Int32) {
    var value: Int32 = isCorked ? 1 : 0
    setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_CORK, &value, socklen_t(MemoryLayout<Int32>.size))
  }

  /// Returns the socket's local port.
  private static func localPort(of descriptor: Int32) -> Int32 {
    // The port is at the same offset in `sockaddr_in` and `sockaddr_in6`.
    var address = sockaddr_in6()
    var length = socklen_t(MemoryLayout<sockaddr_in6>.size)
    withUnsafeMutablePointer(to: &address) {
      _ = $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) }
    }
    return Int32(UInt16(bigEndian: address.sin6_port))
  }

  /// Records a socket that was opened elsewhere as libcurl's end of a `CurlRelay`.
  func adoptRelaySocket(_ descriptor: Int32) {
    growTable(descriptor)
    sockets[Int(descriptor)] = Socket(kind: .relay)
  }

  func close(_ descriptor: Int32) -> Int32 {
    if Int(descriptor) < sockets.count {
      if sockets[Int(descriptor)].kind == .connection { openCount -= 1 }
      unregister(descriptor)
    }
    return Glibc.close(descriptor)
  }

  func close() {
    for index in sockets.indices {
      sockets[index].watch?.cancel()
      sockets[index].connection?.markClosed()
    }
    sockets = []
    byEndpoints = [:]
  }

  /// Updates libcurl's interest in a socket (`CURLMOPT_SOCKETFUNCTION`). `what` is one of the `CURL_POLL_*` values.
  func updateInterest(_ descriptor: Int32, _ what: Int32, for easy: UnsafeMutableRawPointer) {
    growTable(descriptor)
    let index = Int(descriptor)
    guard what != CURL_POLL_REMOVE, what != CURL_POLL_NONE else {
      if wasClosedWhileConnecting(descriptor) {
        openCount -= 1
        return unregister(descriptor)
      }
      if sockets[index].kind != .foreign { sockets[index].interest = 0 } else { unregister(descriptor) }
      return
    }
    sockets[index].interest = what
    guard sockets[index].registered != what else { return }
    sockets[index].registered = what
    var readiness: Readiness = []
    if what & CURL_POLL_IN != 0 { readiness.insert(.read) }
    if what & CURL_POLL_OUT != 0 { readiness.insert(.write) }
    if let watch = sockets[index].watch {
      watch.update(readiness)
    } else {
      register(descriptor, readiness, easy)
    }
  }

  /// Returns whether libcurl has closed a socket that was still connecting. libcurl closes such a socket without
  /// calling `close(_:)`.
  private func wasClosedWhileConnecting(_ descriptor: Int32) -> Bool {
    let socket = sockets[Int(descriptor)]
    return socket.kind == .connection && socket.interest & CURL_POLL_OUT != 0 && fcntl(descriptor, F_GETFD) < 0
  }

  private func register(_ descriptor: Int32, _ readiness: Readiness, _ easy: UnsafeMutableRawPointer) {
    do throws(LoopError) {
      sockets[Int(descriptor)].watch = try loop.watch(descriptor, readiness) { [unowned self] in
        handleEvent(descriptor, $0)
      }
    } catch {
      sockets[Int(descriptor)].registered = 0
      onWatchFailure(EasyHandle.of(easy), error)
    }
  }

  private func handleEvent(_ descriptor: Int32, _ readiness: Readiness) {
    let index = Int(descriptor)
    let raw = readiness.rawValue
    guard sockets[index].interest != 0 else {
      // libcurl has no interest in this socket. If the only event is that it is writable, its registration is reduced
      // to reading, which still detects a close by the peer.
      if raw == Readiness.write.rawValue {
        sockets[index].registered = CURL_POLL_IN
        sockets[index].watch?.update(.read)
        return
      }
      // Nothing will read the pending input, which would wake the event loop forever. The socket is therefore removed
      // from epoll.
      sockets[index].watch?.cancel()
      sockets[index].watch = nil
      sockets[index].registered = 0
      // Input on an idle connection means that the peer has closed it or has sent unsolicited data, so the connection
      // is shut down. libcurl notices that when it checks the connection before reuse.
      if let connection = sockets[index].connection, connection.isIdle { connection.shutDownIdle() }
      return
    }
    // On a connection that has no request yet, libcurl may send the first request during this event. If it were given
    // readiness bits, it would perform only the operations that they name and postpone the request body. Another
    // transfer on the same HTTP/2 connection could then read an early response to the request, and libcurl would lose
    // that response (see `cork`). No bits are passed, which makes libcurl poll the socket itself.
    guard sockets[index].connection != nil || sockets[index].kind != .connection else { return onReady(descriptor, 0) }
    sockets[index].connection?.recordActivity()
    var bits: Int32 = 0
    // Raw bits are used because this runs for every socket event, and `OptionSet` operations are not specialized here.
    if raw & (Readiness.read.rawValue | Readiness.failed.rawValue) != 0 { bits |= CURL_CSELECT_IN }
    if raw & Readiness.write.rawValue != 0 { bits |= CURL_CSELECT_OUT }
    if raw & UInt32(EPOLLERR.rawValue) != 0 { bits |= CURL_CSELECT_ERR }
    onReady(descriptor, bits)
  }

  private func unregister(_ descriptor: Int32) {
    sockets[Int(descriptor)].watch?.cancel()
    if let connection = sockets[Int(descriptor)].connection {
      connection.markClosed()
      byEndpoints[connection.endpoints] = nil
    }
    sockets[Int(descriptor)] = Socket()
  }

  /// Grows `sockets` until it has an entry for the file descriptor.
  private func growTable(_ descriptor: Int32) {
    while sockets.count <= Int(descriptor) { sockets.append(Socket()) }
  }
}
