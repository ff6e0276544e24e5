import Glibc

extension TCPConnection {
  /// Closes with a TCP reset, which leaves no port in TIME_WAIT.
  package func reset() {
    var option = linger(l_onoff: 1, l_linger: 0)
    if isOpen { setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size)) }
    close()
  }
}
