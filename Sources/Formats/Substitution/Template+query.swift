extension Template {
  /// Whether the place is all of a query parameter's value, as in `?q={{q}}&page=2`: then nothing in it may end that.
  ///
  /// - Parameter written: the URL so far.
  package static func isQueryValue(_ place: Int, of pieces: [Piece], after written: [UInt8]) -> Bool {
    guard place > 0, case .literal = pieces[place - 1], written.last == UInt8(ascii: "=") else { return false }
    if place + 1 < pieces.count {
      guard case .literal(let next) = pieces[place + 1], next.utf8.first == UInt8(ascii: "&") || next.hasPrefix("#")
      else { return false }
    }
    guard let mark = written.firstIndex(of: UInt8(ascii: "?")), !written.contains(UInt8(ascii: "#")) else {
      return false
    }
    let start = max(mark, written.lastIndex(of: UInt8(ascii: "&")) ?? 0) + 1
    return written[start...].firstIndex(of: UInt8(ascii: "=")) == written.count - 1
  }
}

extension Reference {
  /// What it found, for such a place.
  package func queryValue(_ value: [UInt8]) -> [UInt8] {
    // In base64 a + is no blank that was encoded already.
    functions.last == .base64 ? PercentCode.encoded(value) : PercentCode.queryValue(value)
  }
}
