import CLinux
import Glibc

/// An IPv4 or IPv6 address and a port.
package struct SocketAddress: Hashable, Sendable, CustomStringConvertible {
  /// The address in network byte order: 4 bytes for IPv4, 16 for IPv6. IPv4 is never stored in IPv4-mapped form.
  package let ipBytes: [UInt8]
  package let port: UInt16
  /// Whether this address stands for a Unix domain socket that only this process can use; see `inProcess(port:)`.
  private(set) var isInProcess = false

  package static func loopback(port: UInt16) -> SocketAddress { SocketAddress(ipBytes: [127, 0, 0, 1], port: port)! }

  /// Returns an address that only this process can use; even other processes of the same user are rejected. It prints
  /// as 127.0.0.1, but is an abstract Unix domain socket whose listener checks each peer's PID. `port` is not a TCP
  /// port: it only distinguishes one in-process address from another.
  package static func inProcess(port: UInt16) -> SocketAddress {
    var address = loopback(port: port)
    address.isInProcess = true
    return address
  }

  /// The prefix of the abstract socket names. It is random, so that another process cannot guess a name and bind it
  /// first.
  private static let inProcessNamePrefix = "\0ignareo-" + String(UInt64.random(in: .min ... .max), radix: 36)

  /// - Parameter ipBytes: 4 or 16 bytes. An IPv4-mapped address (`::ffff:a.b.c.d`) is converted to IPv4.
  package init?(ipBytes: [UInt8], port: UInt16) {
    guard ipBytes.count == 4 || ipBytes.count == 16 else { return nil }
    let isMapped =
      ipBytes.count == 16 && ipBytes[0..<10].allSatisfy { $0 == 0 } && ipBytes[10] == 0xff && ipBytes[11] == 0xff
    self.ipBytes = isMapped ? Array(ipBytes[12...]) : ipBytes
    self.port = port
  }

  /// Parses an IP address literal. Does not resolve host names.
  package init?(ip: String, port: UInt16) {
    var v4 = in_addr()
    var v6 = in6_addr()
    if inet_pton(AF_INET, ip, &v4) == 1 {
      self.init(ipBytes: withUnsafeBytes(of: &v4) { Array($0) }, port: port)
    } else if inet_pton(AF_INET6, ip, &v6) == 1 {
      self.init(ipBytes: withUnsafeBytes(of: &v6) { Array($0) }, port: port)
    } else {
      return nil
    }
  }

  package var isIPv6: Bool { ipBytes.count == 16 }
  /// Whether this is the wildcard address (`0.0.0.0` or `::`), which can be bound but is not a valid destination.
  package var isUnspecified: Bool { ipBytes.allSatisfy { $0 == 0 } }

  package var isLoopback: Bool {
    isIPv6 ? ipBytes.dropLast().allSatisfy { $0 == 0 } && ipBytes[15] == 1 : ipBytes[0] == 127
  }

  package func with(port: UInt16) -> SocketAddress { SocketAddress(ipBytes: ipBytes, port: port)! }

  /// The IP address as text, without the port and without brackets for IPv6.
  package var ip: String {
    var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    _ = ipBytes.withUnsafeBytes {
      inet_ntop(isIPv6 ? AF_INET6 : AF_INET, $0.baseAddress, &text, socklen_t(text.count))
    }
    return text.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }  // inet_ntop ends the text with NUL.
  }

  /// `127.0.0.1:80` or `[::1]:80`.
  package var description: String { isIPv6 ? "[\(ip)]:\(port)" : "\(ip):\(port)" }

  // MARK: Conversion to and from sockaddr

  var family: Int32 { isInProcess ? AF_UNIX : isIPv6 ? AF_INET6 : AF_INET }

  /// Calls `body` with this address as a `sockaddr`. The pointer is valid only during the call.
  func withSockAddr<Result>(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Result) -> Result {
    if isInProcess {
      var address = sockaddr_un()
      address.sun_family = sa_family_t(AF_UNIX)
      withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "\(Self.inProcessNamePrefix)-\(port)".utf8) }
      return Self.withSockAddrPointer(&address, body)
    }
    if isIPv6 {
      var address = sockaddr_in6()
      address.sin6_family = sa_family_t(AF_INET6)
      address.sin6_port = port.bigEndian
      withUnsafeMutableBytes(of: &address.sin6_addr) { $0.copyBytes(from: ipBytes) }
      return Self.withSockAddrPointer(&address, body)
    }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    withUnsafeMutableBytes(of: &address.sin_addr) { $0.copyBytes(from: ipBytes) }
    return Self.withSockAddrPointer(&address, body)
  }

  private static func withSockAddrPointer<Address, Result>(
    _ address: inout Address, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result
  ) -> Result {
    withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, socklen_t(MemoryLayout<Address>.size)) }
    }
  }

  /// Parses a `sockaddr_in` or `sockaddr_in6`. Returns nil for any other address family.
  package init?(sockaddrBytes bytes: UnsafeRawBufferPointer) {
    var storage = sockaddr_storage()
    withUnsafeMutableBytes(of: &storage) { buffer in
      buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes.prefix(buffer.count)))
    }
    self.init(storage)
  }

  init?(_ storage: sockaddr_storage) {
    let address: (bytes: [UInt8], port: UInt16)? = withUnsafeBytes(of: storage) { raw in
      switch Int32(raw.loadUnaligned(as: sa_family_t.self)) {
      case AF_INET:
        var v4 = raw.loadUnaligned(as: sockaddr_in.self)
        return (withUnsafeBytes(of: &v4.sin_addr) { Array($0) }, UInt16(bigEndian: v4.sin_port))
      case AF_INET6:
        var v6 = raw.loadUnaligned(as: sockaddr_in6.self)
        return (withUnsafeBytes(of: &v6.sin6_addr) { Array($0) }, UInt16(bigEndian: v6.sin6_port))
      default: return nil
      }
    }
    guard let address else { return nil }
    self.init(ipBytes: address.bytes, port: address.port)
  }

  /// Runs `call`, a system call that fills in a `sockaddr`, such as `getsockname`, `accept` or `recvfrom`.
  ///
  /// - Returns: the call's return value and the address. The address is nil if the call failed or the address is
  ///   neither IPv4 nor IPv6.
  static func read(
    _ call: (UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Int32
  ) -> (result: Int32, address: SocketAddress?) {
    var storage = sockaddr_storage()
    var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    let result = withUnsafeMutablePointer(to: &storage) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { call($0, &length) }
    }
    return (result, result < 0 ? nil : SocketAddress(storage))
  }
}
