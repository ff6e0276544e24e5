import CLinux
import Glibc

/// A bound, non-blocking UDP socket on an event loop.
package final class UDPSocket: @unchecked Sendable {
  // Guarded by: the event loop's thread; each entry point asserts it.
  package let loop: EventLoop
  package let localAddress: SocketAddress
  private let descriptor: Int32
  private var watch: Watch?
  /// The number of datagrams that `sendto` rejected, for example because the send buffer was full or there was no
  /// route. Such datagrams are not resent: this socket carries the cluster's gossip protocol, which tolerates packet
  /// loss.
  package private(set) var sendErrorCount = 0

  /// Opens a socket, binds it to `address` and starts receiving.
  ///
  /// - Parameter onDatagram: called on the event loop with the payload and the source address of each datagram. The
  ///   payload is valid only during the call.
  package init(
    loop: EventLoop, address: SocketAddress, onDatagram: @escaping (Span<UInt8>, SocketAddress) -> Void
  ) throws(LoopError) {
    loop.assertCurrent()
    let descriptor = try Socket.open(address, stream: false)
    // Request a large receive buffer, so that the kernel does not drop datagrams during a burst.
    Socket.setOption(descriptor, SOL_SOCKET, SO_RCVBUF, LoopLimits.datagramBufferBytes)
    try Socket.bind(descriptor, to: address)
    self.loop = loop
    self.descriptor = descriptor
    do throws(LoopError) {
      localAddress = try Socket.localAddress(descriptor)
      watch = try loop.watch(descriptor, .read) { [weak self] _ in self?.receive(onDatagram) }
    } catch {
      Glibc.close(descriptor)
      throw error
    }
  }

  package func send(_ bytes: [UInt8], to address: SocketAddress) {
    loop.assertCurrent()
    guard watch != nil else { return }
    let count = bytes.withUnsafeBytes { bytes in
      address.withSockAddr { sendto(descriptor, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL), $0, $1) }
    }
    if count < 0 { sendErrorCount += 1 }
  }

  /// The number of incoming datagrams dropped because the receive buffer was full. It is 0 after `close()`, or if the
  /// kernel does not report the number.
  package var receiveDropCount: Int {
    loop.assertCurrent()
    return watch == nil ? 0 : Socket.droppedDatagrams(descriptor)
  }

  package func close() {
    guard let watch else { return }
    watch.cancel()
    self.watch = nil
    Glibc.close(descriptor)
  }

  private func receive(_ onDatagram: (Span<UInt8>, SocketAddress) -> Void) {
    for _ in 0..<LoopLimits.maxDatagramsPerEvent {
      let buffer = loop.receiveBuffer
      let (count, source) = SocketAddress.read {
        Int32(recvfrom(descriptor, buffer.baseAddress, buffer.count, 0, $0, $1))
      }
      // `EAGAIN` means that no datagram is left. After any other error the socket is still usable, so keep reading. For
      // example, `ECONNREFUSED` only reports that an earlier send failed.
      if count < 0 { if errno == EAGAIN { return } else { continue } }
      guard let source else { continue }
      onDatagram(Span(_unsafeElements: UnsafeBufferPointer(buffer)[..<Int(count)]), source)
      if watch == nil { return }
    }
  }
}
