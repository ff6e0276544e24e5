/// A set of bytes, such as a percent-encode set of the WHATWG URL Standard (section 1.3). It always contains the
/// control characters and all non-ASCII bytes.
struct URLByteSet {
  /// The smallest set: the bytes 0 to 31, DEL (127) and, as in every set, all non-ASCII bytes.
  static let controls = URLByteSet(low: 0xffff_ffff, high: 1 << 63)
  static let fragment = controls.adding(" \"<>`")
  static let query = controls.adding(" \"#<>")
  /// The query set for the standard's special schemes, such as `http`.
  static let specialQuery = query.adding("'")
  static let path = query.adding("?^`{}")
  static let userInfo = path.adding("/:;=@[\\]|")
  static let forbiddenInDomain = controls.adding(" #%/:<>?@[\\]^|")

  /// A bitmap of the ASCII bytes 0 to 63.
  private let low: UInt64
  /// A bitmap of the ASCII bytes 64 to 127.
  private let high: UInt64

  func adding(_ members: String) -> URLByteSet {
    var low = low
    var high = high
    for byte in members.utf8 {
      if byte < 64 { low |= 1 << UInt64(byte) } else { high |= 1 << UInt64(byte - 64) }
    }
    return URLByteSet(low: low, high: high)
  }

  @inline(__always)
  func contains(_ byte: UInt8) -> Bool { byte >= 128 || (byte < 64 ? low : high) &>> UInt64(byte) & 1 == 1 }

  /// Appends `text` to `bytes`, percent-encoding each byte that is in this set. No percent-encode set contains `%`, so
  /// a `%` is copied unchanged, even if it does not begin a valid escape.
  func encode(_ text: ArraySlice<UInt8>, to bytes: inout [UInt8]) {
    guard let first = text.firstIndex(where: contains) else { return bytes.append(contentsOf: text) }
    bytes.append(contentsOf: text[..<first])
    for byte in text[first...] {
      if contains(byte) { PercentEncoding.appendEscaped(byte, to: &bytes) } else { bytes.append(byte) }
    }
  }
}
