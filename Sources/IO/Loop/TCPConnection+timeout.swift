import CLinux
import Glibc

extension TCPConnection {
  /// Whether the send queue is empty and the peer's TCP stack has acknowledged every byte sent. Always false after
  /// `close()`. Reading this property may cost a system call.
  package var isAcknowledged: Bool { isOpen && queuedBytes == 0 && shim_unacknowledged_bytes(descriptor) == 0 }

  /// Sets `TCP_USER_TIMEOUT`: the connection fails if sent data stays unacknowledged for `timeout`. Without this
  /// option, Linux retransmits for about 15 minutes before it gives up.
  package func setUserTimeout(to timeout: Duration) {
    guard isOpen else { return }
    Socket.setOption(descriptor, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, Int32(clamping: Int(timeout / .milliseconds(1))))
  }
}
