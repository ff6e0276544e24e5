import Loop

/// Binds the gossip port. TCP and UDP must use the same port number, because a memberlist address has only one.
enum GossipPort {
  /// Binds TCP first, then UDP on the same port. If the kernel chose the port (port 0) and it is in use for UDP,
  /// retries with another.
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
