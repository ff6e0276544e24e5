/// A URL scheme. Every case but `other` is a scheme that the WHATWG URL Standard calls "special": its URLs always have
/// a host, and a backslash in them counts as a slash. The standard's special scheme `file` maps to `other`.
enum URLScheme: UInt8 {
  case http, https, ws, wss, ftp, other

  /// - Parameter name: the lowercase scheme name.
  init(_ name: ArraySlice<UInt8>) {
    self =
      switch String(decoding: name, as: UTF8.self) {
      case "https": .https
      case "http": .http
      case "wss": .wss
      case "ws": .ws
      case "ftp": .ftp
      default: .other
      }
  }

  var defaultPort: UInt16? {
    switch self {
    case .http, .ws: 80
    case .https, .wss: 443
    case .ftp: 21
    case .other: nil
    }
  }

  /// Returns the index of the colon after the scheme, or nil if the text does not begin with a scheme.
  static func end(in text: ArraySlice<UInt8>) -> Int? {
    guard let first = text.first, Octet.isLetter(first), let end = text.firstIndex(where: { !isSchemeByte($0) })
    else { return nil }
    return text[end] == Octet.colon ? end : nil
  }

  private static func isSchemeByte(_ byte: UInt8) -> Bool {
    Octet.isLetter(byte) || Octet.isDigit(byte) || byte == Octet.plus || byte == Octet.hyphen || byte == Octet.dot
  }
}
