import CLinux
import Glibc

/// Accepts connections on one address and hands each to a closure on the loop.
package final class TCPListener: @unchecked Sendable {
  // Guarded by: the loop's thread; each entry asserts it.
  package let loop: EventLoop
  /// With the port that the kernel picked where 0 was asked for.
  package let localAddress: SocketAddress
  private let descriptor: Int32
  private var watch: Watch?
  private var pause: LoopTimer?
  /// Whether others may wait in the kernel's queue.
  package private(set) var isResting = false
  private var isUrgent = false
  private let accepted: (TCPConnection) -> Void
  /// Somebody waits, and the process has no descriptor for him. Told again as long as that is so.
  package var onExhausted: () -> Void = {}

  /// - Throws: `addressInUse`, `badAddress`, `exhausted`.
  package init(
    loop: EventLoop, address: SocketAddress, accepted: @escaping (TCPConnection) -> Void
  ) throws(LoopError) {
    loop.assertCurrent()
    let descriptor = try Socket.open(address, stream: true)
    // A restarted process must get its port back while old connections linger in TIME_WAIT.
    Socket.set(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
    try Socket.bind(descriptor, to: address)
    guard listen(descriptor, LoopLimits.listenBacklog) == 0 else {
      let reason = errno
      Glibc.close(descriptor)
      throw LoopError(errno: reason, "listen on \(address)")
    }
    (self.loop, self.descriptor, self.accepted) = (loop, descriptor, accepted)
    do throws(LoopError) {
      localAddress = try address.isInProcess ? address : Socket.localAddress(descriptor)
      watch = try loop.watch(descriptor, .read) { [weak self] _ in self?.accept() }
    } catch {
      Glibc.close(descriptor)
      throw error
    }
  }

  /// Serves it, and the connections that it accepts from now on, in the middle of long turns.
  package func makeUrgent() {
    isUrgent = true
    watch?.makeUrgent()
  }

  /// Frees the port; connections already accepted live on.
  package func close() {
    guard let watch else { return }
    watch.cancel()
    self.watch = nil
    pause?.cancel()
    Glibc.close(descriptor)
  }

  /// Accepts nobody until `resume()`, or for so long: who comes waits in the kernel's queue.
  package func rest(for duration: Duration, _ isOver: @escaping () -> Void) {
    guard let watch else { return }
    isResting = true
    watch.update([])
    pause?.cancel()
    pause = loop.schedule(after: duration) { [weak self] in
      isOver()
      self?.resume()
    }
  }

  package func resume() {
    guard isResting else { return }
    isResting = false
    pause?.cancel()
    watch?.update(.read)
  }

  private func accept() {
    // The event may be older than the pause.
    guard !isResting else { return }
    for _ in 0..<LoopLimits.acceptsPerEvent {
      let (connected, remote) = SocketAddress.read { shim_accept(descriptor, $0, $1) }
      if connected < 0 {
        switch errno {
        case EMFILE, ENFILE, ENOBUFS, ENOMEM: pauseAccepting()
        case EINTR, ECONNABORTED, EPROTO: continue
        default: break
        }
        return
      }
      let peer = !localAddress.isInProcess ? remote : Socket.isOwnPeer(connected) ? localAddress : nil
      guard let peer, let connection = try? TCPConnection(loop: loop, descriptor: connected, peer: peer) else {
        Glibc.close(connected)
        continue
      }
      if isUrgent { connection.watch?.makeUrgent() }
      accepted(connection)
      if watch == nil || isResting { return }
    }
  }

  /// Out of descriptors: the waiting connection stays in the kernel's queue, and the loop is not kept spinning on it.
  private func pauseAccepting() {
    onExhausted()
    guard !isResting else { return }
    watch?.update([])
    pause = loop.schedule(after: LoopLimits.acceptPause) { [weak self] in self?.watch?.update(.read) }
  }
}
