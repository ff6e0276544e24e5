import Glibc

extension TCPConnection {
  /// Closes the connection with a TCP RST, which avoids the TIME_WAIT state.
  package func reset() {
    if isOpen { setResetOnClose(true) }
    close()
  }

  /// Sets whether closing the socket sends RST, by enabling `SO_LINGER` with a zero timeout or disabling it. The
  /// setting also applies when the kernel closes the socket because the process was killed.
  func setResetOnClose(_ resets: Bool) {
    var option = linger(l_onoff: resets ? 1 : 0, l_linger: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
  }
}
