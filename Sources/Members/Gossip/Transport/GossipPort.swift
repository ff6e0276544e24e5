import Loop

/// Binds the gossip port, on which cluster members exchange membership messages. TCP and UDP must use the same port
/// number, because a member advertises only one port in the memberlist protocol.
enum GossipPort {
  /// Binds TCP first, then UDP on the same port. If `address` has port 0, the kernel chooses the TCP port, which may
  /// already be in use for UDP. In that case both binds are retried, up to `GossipLimits.maxPortAttempts` attempts in
  /// total.
  static func bind(
    _ address: SocketAddress, on loop: EventLoop,
    accepted: @escaping (TCPConnection) -> Void, received: @escaping (Span<UInt8>, SocketAddress) -> Void
  ) throws(LoopError) -> (listener: TCPListener, socket: UDPSocket) {
    for attempt in 1...GossipLimits.maxPortAttempts {
      do throws(LoopError) {
        let listener = try TCPListener(loop: loop, address: address, onAccept: accepted)
        do throws(LoopError) {
          return (listener, try UDPSocket(loop: loop, address: listener.localAddress, onDatagram: received))
        } catch {
          listener.close()
          throw error
        }
      } catch {
        if error.code == .addressInUse, address.port == 0, attempt < GossipLimits.maxPortAttempts { continue }
        throw error
      }
    }
    preconditionFailure("the last attempt neither returned nor threw")
  }
}
