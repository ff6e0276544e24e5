/// Parses and serializes IP addresses as the WHATWG URL Standard specifies (sections 3.5 and 3.6).
enum IPAddressText {
  /// Parses an unsigned integer. Returns nil if `digits` is empty, has an invalid digit, or overflows 32 bits.
  static func number(_ digits: ArraySlice<UInt8>, radix: UInt8) -> UInt32? {
    var value: UInt64 = 0
    for byte in digits {
      guard let digit = Octet.hexValue(byte), digit < radix else { return nil }
      value = value * UInt64(radix) + UInt64(digit)
      guard value <= UInt32.max else { return nil }
    }
    return digits.isEmpty ? nil : UInt32(value)
  }

  // MARK: IPv4

  /// Returns whether the last label of `host` is a decimal or `0x` hexadecimal number, ignoring a final dot. The
  /// standard rejects such a host unless it is a valid IPv4 address.
  static func endsInNumber(_ host: ArraySlice<UInt8>) -> Bool {
    let name = withoutFinalDot(host)
    let label = name[(name.lastIndex(of: Octet.dot).map { $0 + 1 } ?? name.startIndex)...]
    if hasHexPrefix(label) { return label.dropFirst(2).allSatisfy { Octet.hexValue($0) != nil } }
    return !label.isEmpty && label.allSatisfy(Octet.isDigit)
  }

  /// Parses one to four dot-separated numbers, each decimal, octal or hexadecimal. Every number but the last is one
  /// byte of the address, and the last fills all remaining bytes: `127.1` is `127.0.0.1`.
  static func parseIPv4(_ host: ArraySlice<UInt8>) -> UInt32? {
    var rest = withoutFinalDot(host)
    var address = UInt32(0)
    var remainingBits = 32
    while let dot = rest.firstIndex(of: Octet.dot) {
      guard remainingBits > 8, let byte = part(rest[..<dot]), byte <= 255 else { return nil }
      remainingBits -= 8
      address |= byte << remainingBits
      rest = rest[(dot + 1)...]
    }
    guard let last = part(rest), last >> remainingBits == 0 else { return nil }
    return address | last
  }

  static func append(ipv4 address: UInt32, to bytes: inout [UInt8]) {
    for shift in stride(from: 24, through: 0, by: -8) {
      let byte = UInt8(truncatingIfNeeded: address >> shift)
      if byte >= 100 { bytes.append(Octet.zero + byte / 100) }
      if byte >= 10 { bytes.append(Octet.zero + byte / 10 % 10) }
      bytes.append(Octet.zero + byte % 10)
      if shift > 0 { bytes.append(Octet.dot) }
    }
  }

  /// Parses one dot-separated number of an IPv4 address. The prefix `0x` means hexadecimal, and a leading zero means
  /// octal.
  private static func part(_ text: ArraySlice<UInt8>) -> UInt32? {
    if hasHexPrefix(text) { return text.count == 2 ? 0 : number(text.dropFirst(2), radix: 16) }
    return number(text, radix: text.first == Octet.zero ? 8 : 10)
  }

  private static func hasHexPrefix(_ text: ArraySlice<UInt8>) -> Bool {
    text.first == Octet.zero && text.dropFirst().first.map(Octet.lowercased) == UInt8(ascii: "x")
  }

  private static func withoutFinalDot(_ host: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    host.last == Octet.dot ? host.dropLast() : host
  }

  // MARK: IPv6

  /// Parses an IPv6 address, without brackets or a zone, into its eight 16-bit groups.
  static func parseIPv6(_ text: ArraySlice<UInt8>) -> [UInt16]? {
    // The longest valid form, six groups followed by an IPv4 address, has 45 characters.
    guard text.count <= 45 else { return nil }
    guard let gap = text.indices.dropLast().first(where: { text[$0] == Octet.colon && text[$0 + 1] == Octet.colon })
    else { return groups(text, endsAddress: true).flatMap { $0.count == 8 ? $0 : nil } }
    guard let before = groups(text[..<gap], endsAddress: false),
      let after = groups(text[(gap + 2)...], endsAddress: true), before.count + after.count < 8
    else { return nil }
    return before + [UInt16](repeating: 0, count: 8 - before.count - after.count) + after
  }

  /// Appends the address as text, without brackets. The longest run of two or more zero groups is compressed to `::`;
  /// in a tie, the first run is.
  static func append(ipv6 groups: [UInt16], to bytes: inout [UInt8]) {
    func joined(_ groups: ArraySlice<UInt16>) -> String { groups.map { String($0, radix: 16) }.joined(separator: ":") }
    var gap = 0..<0
    for start in groups.indices {
      let zeros = groups[start...].prefix { $0 == 0 }.indices
      if zeros.count > max(gap.count, 1) { gap = zeros }
    }
    if !gap.isEmpty { bytes += "\(joined(groups[..<gap.lowerBound]))::".utf8 }
    bytes += joined(groups[gap.upperBound...]).utf8
  }

  /// Parses the colon-separated groups on one side of `::`, or those of a whole address that has no `::`.
  ///
  /// - Parameter endsAddress: whether `text` is the end of the address, the only place where an embedded IPv4 address
  ///   is allowed.
  private static func groups(_ text: ArraySlice<UInt8>, endsAddress: Bool) -> [UInt16]? {
    if text.isEmpty { return [] }
    var groups: [UInt16] = []
    for part in text.split(separator: Octet.colon, omittingEmptySubsequences: false) {
      if part.count <= 4, let group = number(part, radix: 16) {
        groups.append(UInt16(group))
        continue
      }
      // The last two groups may be written as an IPv4 address, but only in canonical dotted-decimal form.
      guard endsAddress, part.endIndex == text.endIndex, let address = parseIPv4(part) else { return nil }
      var canonical: [UInt8] = []
      append(ipv4: address, to: &canonical)
      guard part.elementsEqual(canonical) else { return nil }
      groups += [UInt16(address >> 16), UInt16(address & 0xffff)]
    }
    return groups
  }
}
