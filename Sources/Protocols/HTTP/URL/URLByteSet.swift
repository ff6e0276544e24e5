/// A set of bytes that contains all control characters and everything beyond ASCII: the shape of the URL Standard's
/// percent-encode sets (section 1.3).
struct URLByteSet {
  static let controls = URLByteSet(low: 0xffff_ffff, high: 1 << 63)
  static let fragment = controls.adding(" \"<>`")
  static let query = controls.adding(" \"#<>")
  static let specialQuery = query.adding("'")
  static let path = query.adding("?^`{}")
  static let userInfo = path.adding("/:;=@[\\]|")
  static let forbiddenInDomain = controls.adding(" #%/:<>?@[\\]^|")

  /// A bit for each ASCII byte.
  private let low: UInt64
  private let high: UInt64

  func adding(_ members: String) -> URLByteSet {
    var (low, high) = (low, high)
    for byte in members.utf8 {
      if byte < 64 { low |= 1 << UInt64(byte) } else { high |= 1 << UInt64(byte - 64) }
    }
    return URLByteSet(low: low, high: high)
  }

  @inline(__always)
  func contains(_ byte: UInt8) -> Bool { byte >= 128 || (byte < 64 ? low : high) &>> UInt64(byte) & 1 == 1 }

  /// Appends the text with the members of this set percent-encoded. A `%` stays, whether it begins an escape or not.
  func encode(_ text: ArraySlice<UInt8>, to bytes: inout [UInt8]) {
    guard let first = text.firstIndex(where: contains) else { return bytes.append(contentsOf: text) }
    bytes.append(contentsOf: text[..<first])
    for byte in text[first...] {
      if contains(byte) { PercentEncoding.append(byte, to: &bytes) } else { bytes.append(byte) }
    }
  }
}
