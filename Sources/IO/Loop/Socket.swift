import CLinux
import Glibc

/// Thin wrappers around the socket system calls. All sockets are opened non-blocking and close-on-exec.
enum Socket {
  static func open(_ address: SocketAddress, stream: Bool) throws(LoopError) -> Int32 {
    let kind = Int32(stream ? SOCK_STREAM.rawValue : SOCK_DGRAM.rawValue)
    let flags = Int32(SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
    let descriptor = socket(address.family, kind | flags, 0)
    guard descriptor >= 0 else { throw LoopError(errno: errno, "open a socket for \(address)") }
    return descriptor
  }

  /// Binds the socket, and makes an IPv6 socket IPv6-only (`IPV6_V6ONLY`). Closes the file descriptor on failure.
  static func bind(_ descriptor: Int32, to address: SocketAddress) throws(LoopError) {
    if address.isIPv6 { setOption(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, 1) }
    guard address.withSockAddr({ Glibc.bind(descriptor, $0, $1) }) == 0 else {
      let errorNumber = errno
      close(descriptor)
      throw LoopError(errno: errorNumber, "bind \(address)")
    }
  }

  static func setOption(_ descriptor: Int32, _ level: Int32, _ option: Int32, _ value: Int32) {
    var value = value
    setsockopt(descriptor, level, option, &value, socklen_t(MemoryLayout<Int32>.size))
  }

  /// Returns the number of datagrams dropped because the socket's receive buffer was full (`SO_MEMINFO`, Linux 4.12),
  /// or 0 if the kernel does not report it.
  static func droppedDatagrams(_ descriptor: Int32) -> Int {
    // `option` is the value of `SO_MEMINFO`, which returns an array of counters. `index` is the value of
    // `SK_MEMINFO_DROPS`, the position of the drop counter in that array.
    let option: Int32 = 55
    let index: Int = 8
    var counters = [UInt32](repeating: 0, count: index + 1)
    var length = socklen_t(MemoryLayout<UInt32>.stride * counters.count)
    let succeeded = getsockopt(descriptor, SOL_SOCKET, option, &counters, &length) == 0
    return succeeded ? Int(counters[index]) : 0
  }

  /// Sends the bytes from offset `start` until all are sent or the socket would block.
  ///
  /// - Returns: the number of bytes sent, which is 0 if the socket would block at once. If any other error occurs
  ///   before the first byte is sent, returns -1 with `errno` set.
  static func send(_ bytes: [UInt8], from start: Int, to descriptor: Int32) -> Int {
    bytes.withUnsafeBytes { bytes in
      var offset = start
      while offset < bytes.count {
        let count = Glibc.send(descriptor, bytes.baseAddress! + offset, bytes.count - offset, Int32(MSG_NOSIGNAL))
        if count >= 0 {
          offset += count
        } else if errno != EINTR {
          // If some bytes were sent before the error, return their count. The next call then reports the failure.
          return errno == EAGAIN || offset > start ? offset - start : -1
        }
      }
      return offset - start
    }
  }

  /// Sends a few buffers in one gathering write (`sendmsg`).
  ///
  /// - Returns: the number of bytes sent, or -1 with `errno` set.
  static func send(_ parts: [ArraySlice<UInt8>], to descriptor: Int32) -> Int {
    var vectors: [iovec] = []
    vectors.reserveCapacity(parts.count)
    // `gather` adds one `iovec` per call and recurses, because a buffer's pointer is valid only inside its
    // `withUnsafeBytes` closure, and all pointers must be valid during `sendmsg`.
    func gather() -> Int {
      guard vectors.count < parts.count else {
        return vectors.withUnsafeMutableBufferPointer { vectors in
          var message = msghdr()
          message.msg_iov = vectors.baseAddress
          message.msg_iovlen = vectors.count
          return sendmsg(descriptor, &message, Int32(MSG_NOSIGNAL))
        }
      }
      return parts[vectors.count].withUnsafeBytes {
        vectors.append(iovec(iov_base: .init(mutating: $0.baseAddress), iov_len: $0.count))
        return gather()
      }
    }
    return gather()
  }

  /// Enables TCP keepalive. Probes start after 60 idle seconds and are sent every 15 seconds. The connection fails
  /// after four probes without a response.
  static func enableKeepAlive(_ descriptor: Int32) {
    setOption(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1)
    setOption(descriptor, Int32(IPPROTO_TCP), TCP_KEEPIDLE, 60)
    setOption(descriptor, Int32(IPPROTO_TCP), TCP_KEEPINTVL, 15)
    setOption(descriptor, Int32(IPPROTO_TCP), TCP_KEEPCNT, 4)
  }

  /// Returns whether this machine has a source address for the destination. It tests this by connecting a UDP socket,
  /// which sends nothing. If no socket or local port is available for the test, the outcome is unknown and the result
  /// is true.
  static func hasSourceAddress(for destination: SocketAddress) -> Bool {
    guard let descriptor = try? open(destination, stream: false) else { return true }
    defer { close(descriptor) }
    return destination.withSockAddr { connect(descriptor, $0, $1) } == 0 || errno == EAGAIN
  }

  static func localAddress(_ descriptor: Int32) throws(LoopError) -> SocketAddress {
    guard let address = SocketAddress.read({ getsockname(descriptor, $0, $1) }).address else {
      throw LoopError(errno: errno, "getsockname")
    }
    return address
  }

  /// Returns whether the peer of a Unix domain socket is this process.
  static func isPeerInProcess(_ descriptor: Int32) -> Bool {
    // This is `struct ucred` (pid, uid, gid), which glibc declares only with `_GNU_SOURCE`.
    var credentials: (pid_t, uid_t, gid_t) = (0, 0, 0)
    var length = socklen_t(MemoryLayout.size(ofValue: credentials))
    return getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &credentials, &length) == 0 && credentials.0 == getpid()
  }

  /// Returns the socket's pending error (`SO_ERROR`), such as the result of a non-blocking `connect`; 0 if there is
  /// none.
  static func pendingError(_ descriptor: Int32) -> Int32 {
    var error: Int32 = 0
    var length = socklen_t(MemoryLayout<Int32>.size)
    return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &length) == 0 ? error : errno
  }
}
