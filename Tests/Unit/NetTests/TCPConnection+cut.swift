import Glibc

@testable import Loop

extension TCPConnection {
  /// Flushes the queued data and shuts down the write side of the socket, without sending a TLS close_notify.
  func endWithoutWord() {
    flush()
    shutdown(descriptor, Int32(SHUT_WR))
  }
}
