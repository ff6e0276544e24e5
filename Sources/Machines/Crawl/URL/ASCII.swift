extension UInt8 {
  static let slash = UInt8(ascii: "/")
  static let colon = UInt8(ascii: ":")
  static let dot = UInt8(ascii: ".")
  static let question = UInt8(ascii: "?")
  static let percent = UInt8(ascii: "%")
  static let star = UInt8(ascii: "*")
  static let dollar = UInt8(ascii: "$")
  static let equals = UInt8(ascii: "=")
  static let zeroDigit = UInt8(ascii: "0")

  var isDigit: Bool { self &- 0x30 < 10 }
  var isLetter: Bool { (self | 0x20) &- 0x61 < 26 }
  var isSpace: Bool { self <= 0x20 }
}

extension ArraySlice<UInt8> {
  var trimmed: ArraySlice<UInt8> {
    var text = drop(while: \.isSpace)
    while text.last?.isSpace == true { text.removeLast() }
    return text
  }

  var lowercased: String { String(decoding: map { $0.isLetter ? $0 | 0x20 : $0 }, as: UTF8.self) }
}
