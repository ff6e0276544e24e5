package import Loop

/// An IP address range in CIDR notation, such as `10.0.0.0/8`, or a single address. The HTTP client's SSRF rules
/// (`TargetRules`) use it to allow or deny addresses.
package struct AddressRange: Sendable, Equatable, CustomStringConvertible {
  /// The address as it was written, with any host bits still set: 4 bytes for IPv4, or 16 for IPv6.
  private let bytes: [UInt8]
  private let prefixLength: Int

  /// Parses a range. Returns nil if the address is invalid or the prefix length is out of range for it.
  package init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count <= 2, let address = SocketAddress(ip: String(parts[0]), port: 0) else { return nil }
    bytes = address.ipBytes
    let maxPrefixLength = bytes.count * 8
    guard parts.count == 2 else {
      prefixLength = maxPrefixLength
      return
    }
    guard let prefixLength = Int(parts[1]), 0...maxPrefixLength ~= prefixLength else { return nil }
    self.prefixLength = prefixLength
  }

  package func contains(_ address: SocketAddress) -> Bool {
    guard address.ipBytes.count == bytes.count else { return false }
    let wholeBytes = prefixLength / 8
    guard address.ipBytes[..<wholeBytes].elementsEqual(bytes[..<wholeBytes]) else { return false }
    let remainingBits = prefixLength % 8
    // If the prefix ends within a byte, only the leading `remainingBits` bits of that byte must match.
    return remainingBits == 0 || (address.ipBytes[wholeBytes] ^ bytes[wholeBytes]) >> (8 - remainingBits) == 0
  }

  package var description: String {
    let ip = SocketAddress(ipBytes: bytes, port: 0)!.ip
    return prefixLength == bytes.count * 8 ? ip : "\(ip)/\(prefixLength)"
  }
}
