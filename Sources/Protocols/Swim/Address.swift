extension Swim {
  /// The IP address and port on which a cluster member listens for the membership protocol, over both UDP and TCP.
  ///
  /// The wire format, which is that of hashicorp/memberlist, carries the IP address as 4 or 16 bytes. An IPv4-mapped
  /// IPv6 address is not equal to the same address in 4 bytes, because this type compares bytes, as memberlist does.
  package struct Address: Hashable, Sendable, CustomStringConvertible {
    private enum IP: Hashable, Sendable {
      case version4(UInt32)
      case version6(high: UInt64, low: UInt64)
    }

    private let ip: IP
    package let port: UInt16

    /// Creates an address from 4 or 16 bytes in network byte order. Returns nil for any other length.
    package init?(ipBytes: some Collection<UInt8>, port: UInt16) {
      switch ipBytes.count {
      case 4: ip = .version4(ipBytes.reduce(0) { $0 << 8 | UInt32($1) })
      case 16:
        let high = ipBytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        ip = .version6(high: high, low: ipBytes.dropFirst(8).reduce(0) { $0 << 8 | UInt64($1) })
      default: return nil
      }
      self.port = port
    }

    /// Creates an IPv4 address from an integer in host byte order: 127.0.0.1 is 0x7f00_0001.
    package init(version4 number: UInt32, port: UInt16) {
      ip = .version4(number)
      self.port = port
    }

    private init(ip: IP, port: UInt16) {
      self.ip = ip
      self.port = port
    }

    /// The 4 or 16 bytes of the IP address, in network byte order.
    package var ipBytes: [UInt8] {
      switch ip {
      case .version4(let number): (0..<4).map { UInt8(truncatingIfNeeded: number >> (24 - 8 * UInt32($0))) }
      case .version6(let high, let low):
        (0..<16).map { UInt8(truncatingIfNeeded: ($0 < 8 ? high : low) >> (56 - 8 * UInt64($0 % 8))) }
      }
    }

    package func with(port: UInt16) -> Address { Address(ip: ip, port: port) }

    /// The address and port as text, such as `127.0.0.1:7946` or `[::1]:7946` (RFC 5952).
    package var description: String {
      switch ip {
      case .version4: ipBytes.map { String($0) }.joined(separator: ".") + ":\(port)"
      case .version6(let high, let low): "[\(Self.formatIPv6(high: high, low: low))]:\(port)"
      }
    }

    /// Formats an IPv6 address, replacing the longest run of two or more zero groups with `::`. Of equally long runs,
    /// the first is replaced.
    private static func formatIPv6(high: UInt64, low: UInt64) -> String {
      let groups = (0..<8).map { UInt16(truncatingIfNeeded: ($0 < 4 ? high : low) >> (48 - 16 * UInt64($0 % 4))) }
      var longestZeroRun = 0..<0
      var start = 0
      while start < 8 {
        var end = start
        while end < 8, groups[end] == 0 { end += 1 }
        if end - start > max(longestZeroRun.count, 1) { longestZeroRun = start..<end }
        start = max(end, start + 1)
      }
      func joined(_ part: some Sequence<UInt16>) -> String {
        part.map { String($0, radix: 16) }.joined(separator: ":")
      }
      guard !longestZeroRun.isEmpty else { return joined(groups) }
      return joined(groups[..<longestZeroRun.lowerBound]) + "::" + joined(groups[longestZeroRun.upperBound...])
    }
  }
}
