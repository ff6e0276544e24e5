/// A part of a URL, by what it does not hold as it is: that is percent-encoded, as browsers do it (the URL standard,
/// section 1.3). What is encoded already stays, and so does a `%` that encodes nothing.
struct URLPart {
  static let userInfo = URLPart(encodes: " \"#/<>?@[\\]^`{}")
  static let path = URLPart(encodes: " \"#<>?^`{}")
  static let query = URLPart(encodes: " \"#'<>")
  static let fragment = URLPart(encodes: " \"<>`")

  /// A bit for each byte of ASCII; what is beyond is always encoded.
  private let encoded: (low: UInt64, high: UInt64)

  private init(encodes text: String) {
    var (low, high): (UInt64, UInt64) = (0xffff_ffff, 1 << 63)  // Control characters.
    for byte in text.utf8 {
      if byte < 64 { low |= 1 << UInt64(byte) } else { high |= 1 << UInt64(byte - 64) }
    }
    encoded = (low, high)
  }

  private func holds(_ byte: UInt8) -> Bool {
    byte < 128 && (byte < 64 ? encoded.low : encoded.high) >> UInt64(byte & 63) & 1 == 0
  }

  func settled(_ written: ArraySlice<UInt8>) -> [UInt8] {
    var bytes: [UInt8] = []
    append(written, to: &bytes)
    return bytes
  }

  func append(_ written: ArraySlice<UInt8>, to bytes: inout [UInt8]) {
    if written.allSatisfy(holds) { return bytes.append(contentsOf: written) }
    for byte in written {
      if holds(byte) { bytes.append(byte) } else { PercentEncoding.append(byte, to: &bytes) }
    }
  }
}
