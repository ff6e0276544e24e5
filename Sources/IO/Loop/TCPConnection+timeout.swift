import CLinux
import Glibc

extension TCPConnection {
  /// Whether the peer has acknowledged all written bytes. It takes a system call, and is false after `close()`.
  package var isAcknowledged: Bool { isOpen && queuedBytes == 0 && shim_unacknowledged_bytes(descriptor) == 0 }

  /// Fails the connection when sent data stays unacknowledged for this long. By default, Linux retransmits for about
  /// a quarter of an hour.
  package func limitUnacknowledgedData(to timeout: Duration) {
    guard isOpen else { return }
    Socket.set(descriptor, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, Int32(clamping: Int(timeout / .milliseconds(1))))
  }
}
