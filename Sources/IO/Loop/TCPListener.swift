import CLinux
import Glibc

/// A listening TCP socket that passes each accepted connection to a callback on the event loop.
package final class TCPListener: @unchecked Sendable {
  // Guarded by: the event loop's thread; `init` and the methods of `Watch` assert it.
  package let loop: EventLoop
  /// The bound address. If port 0 was requested, it has the port that the kernel assigned.
  package let localAddress: SocketAddress
  private let descriptor: Int32
  private var watch: Watch?
  private var pauseTimer: LoopTimer?
  /// Whether accepting is paused by `pauseAccepts`. New connections wait in the listen backlog meanwhile.
  package private(set) var isPaused = false
  private var isUrgent = false
  private let onAccept: (TCPConnection) -> Void
  /// Called each time `accept` fails because file descriptors or memory are exhausted.
  package var onExhausted: () -> Void = {}

  /// Binds to `address` and starts accepting connections.
  ///
  /// - Throws: a `LoopError`, typically with the code `addressInUse`, `badAddress` or `exhausted`.
  package init(
    loop: EventLoop, address: SocketAddress, onAccept: @escaping (TCPConnection) -> Void
  ) throws(LoopError) {
    loop.assertCurrent()
    let descriptor = try Socket.open(address, stream: true)
    // Let a restarted process rebind its port while old connections are in TIME_WAIT.
    Socket.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
    try Socket.bind(descriptor, to: address)
    guard listen(descriptor, LoopLimits.listenBacklog) == 0 else {
      let errorNumber = errno
      Glibc.close(descriptor)
      throw LoopError(errno: errorNumber, "listen on \(address)")
    }
    self.loop = loop
    self.descriptor = descriptor
    self.onAccept = onAccept
    do throws(LoopError) {
      localAddress = try address.isInProcess ? address : Socket.localAddress(descriptor)
      watch = try loop.watch(descriptor, .read) { [weak self] _ in self?.accept() }
    } catch {
      Glibc.close(descriptor)
      throw error
    }
  }

  /// Gives high priority to the listener and to every connection that it accepts from now on. The event loop then
  /// serves them even in the middle of a long iteration; see `UrgentWatches`.
  package func makeUrgent() {
    isUrgent = true
    watch?.makeUrgent()
  }

  /// Closes the listening socket. Connections that were already accepted stay open.
  package func close() {
    guard let watch else { return }
    watch.cancel()
    self.watch = nil
    pauseTimer?.cancel()
    Glibc.close(descriptor)
  }

  /// Stops accepting until `resume()` is called or `duration` elapses. New connections wait in the listen backlog.
  ///
  /// - Parameter onTimeout: called if `duration` elapses, just before accepting resumes.
  package func pauseAccepts(for duration: Duration, _ onTimeout: @escaping () -> Void) {
    guard let watch else { return }
    isPaused = true
    watch.update([])
    pauseTimer?.cancel()
    pauseTimer = loop.schedule(after: duration) { [weak self] in
      onTimeout()
      self?.resume()
    }
  }

  package func resume() {
    guard isPaused else { return }
    isPaused = false
    pauseTimer?.cancel()
    watch?.update(.read)
  }

  private func accept() {
    // epoll may have returned this event before the listener was paused.
    guard !isPaused else { return }
    for _ in 0..<LoopLimits.maxAcceptsPerEvent {
      let (connected, remote) = SocketAddress.read { shim_accept(descriptor, $0, $1) }
      if connected < 0 {
        switch errno {
        case EMFILE, ENFILE, ENOBUFS, ENOMEM: backOffAfterExhaustion()
        case EINTR, ECONNABORTED, EPROTO: continue
        default: break
        }
        return
      }
      // An in-process listener (`SocketAddress.inProcess`) is a Unix domain socket, so its peers have no IP address,
      // and the listener's own address is used instead. If the peer is another process, `peer` is nil and the
      // connection is closed.
      let peer = !localAddress.isInProcess ? remote : Socket.isPeerInProcess(connected) ? localAddress : nil
      guard let peer, let connection = try? TCPConnection(loop: loop, descriptor: connected, peer: peer) else {
        Glibc.close(connected)
        continue
      }
      if isUrgent { connection.watch?.makeUrgent() }
      onAccept(connection)
      if watch == nil || isPaused { return }
    }
  }

  /// Calls `onExhausted` and stops accepting for `LoopLimits.acceptBackoff`. When `accept` fails for lack of file
  /// descriptors or memory, the connection stays in the backlog. Without the backoff, epoll would report it again at
  /// once, and the event loop would spin.
  private func backOffAfterExhaustion() {
    onExhausted()
    guard !isPaused else { return }
    watch?.update([])
    pauseTimer = loop.schedule(after: LoopLimits.acceptBackoff) { [weak self] in self?.watch?.update(.read) }
  }
}
