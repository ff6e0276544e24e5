import Glibc

@testable import Loop

extension TCPConnection {
  /// Sends what is queued and ends this direction as a cable would that was cut: TLS says nothing of it.
  func endWithoutWord() {
    flush()
    shutdown(descriptor, Int32(SHUT_WR))
  }
}
