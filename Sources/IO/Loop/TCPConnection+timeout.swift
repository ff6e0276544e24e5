import CLinux
import Glibc

extension TCPConnection {
  /// Fails the connection when sent data stays unacknowledged for this long. By default, Linux retransmits for about
  /// a quarter of an hour.
  package func limitUnacknowledgedData(to timeout: Duration) {
    guard isOpen else { return }
    Socket.set(descriptor, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, Int32(clamping: Int(timeout / .milliseconds(1))))
  }
}
