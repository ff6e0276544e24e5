import Glibc

extension TCPConnection {
  /// Closes with a TCP reset, which leaves no port in TIME_WAIT.
  package func reset() {
    if isOpen { setResetOnClose(true) }
    close()
  }

  /// The kernel applies it also when the process is killed.
  func setResetOnClose(_ resets: Bool) {
    var option = linger(l_onoff: resets ? 1 : 0, l_linger: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
  }
}
