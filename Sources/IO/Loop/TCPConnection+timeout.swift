import CLinux
import Glibc

extension TCPConnection {
  /// Whether the peer has acknowledged all written bytes. Costs a system call, and is false after `close()`.
  package var isAcknowledged: Bool { isOpen && queuedBytes == 0 && shim_unacknowledged_bytes(descriptor) == 0 }

  /// Sets `TCP_USER_TIMEOUT`: the connection fails if sent data stays unacknowledged for `timeout`. By default, Linux
  /// retransmits for about 15 minutes.
  package func setUserTimeout(to timeout: Duration) {
    guard isOpen else { return }
    Socket.setOption(descriptor, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, Int32(clamping: Int(timeout / .milliseconds(1))))
  }
}
