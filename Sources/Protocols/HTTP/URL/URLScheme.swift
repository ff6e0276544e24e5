/// The URL Standard's special schemes, whose URLs always have a host and accept a backslash for a slash.
enum URLScheme: UInt8 {
  case http, https, ws, wss, ftp, other

  /// - Parameter name: in lower case.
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

  /// The index of the colon, if the text begins with a scheme.
  static func end(in text: ArraySlice<UInt8>) -> Int? {
    guard let first = text.first, Octet.isLetter(first), let end = text.firstIndex(where: { !isSchemeByte($0) })
    else { return nil }
    return text[end] == Octet.colon ? end : nil
  }

  private static func isSchemeByte(_ byte: UInt8) -> Bool {
    Octet.isLetter(byte) || Octet.isDigit(byte) || byte == Octet.plus || byte == Octet.hyphen || byte == Octet.dot
  }
}
