/// An IP address in network byte order: 4 bytes for IPv4, 16 for IPv6.
package typealias IPBytes = [UInt8]

/// A DNS question for the A or AAAA records of one name.
struct Question: Equatable, Sendable {
  /// The address family. The raw value is the record type, A or AAAA.
  enum Family: Int {
    case ipv4 = 1
    case ipv6 = 28

    var addressLength: Int { self == .ipv4 ? 4 : 16 }
  }

  let name: DomainName
  let family: Family

  /// Encodes a standard query with recursion desired (RFC 1035, section 4.1). The query has no EDNS record, because
  /// some home routers reject EDNS. An address response rarely exceeds the 512-byte limit that applies without it.
  func query(id: UInt16) -> [UInt8] {
    // The message is a 12-byte header, the name, and two bytes each for QTYPE and QCLASS.
    var bytes = [UInt8](repeating: 0, count: 12 + name.bytes.count + 4)
    bytes[0] = UInt8(id >> 8)
    bytes[1] = UInt8(id & 255)
    // Set the RD (recursion desired) flag and a QDCOUNT of 1.
    bytes[2] = 1
    bytes[5] = 1
    bytes.replaceSubrange(12..<12 + name.bytes.count, with: name.bytes)
    // Set the low bytes of QTYPE and QCLASS. Class 1 is IN (Internet).
    bytes[bytes.count - 3] = UInt8(family.rawValue)
    bytes[bytes.count - 1] = 1
    return bytes
  }
}
