import Glibc

@testable import Loop

extension TCPConnection {
  /// Aborts the connection with a TCP RST, by closing it with a zero `SO_LINGER` timeout.
  func reset() {
    var option = linger(l_onoff: 1, l_linger: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
    close()
  }
}
