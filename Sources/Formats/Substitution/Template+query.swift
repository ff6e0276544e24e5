extension Template {
  /// Returns whether the placeholder `pieces[index]` is the entire value of a query parameter, as in `?q={{q}}&page=2`.
  /// If so, delimiters in its value must be encoded so that they do not end the parameter.
  ///
  /// - Parameter written: The part of the URL that has been rendered so far.
  package static func isQueryValue(_ index: Int, of pieces: [Piece], after written: [UInt8]) -> Bool {
    guard index > 0, case .literal = pieces[index - 1], written.last == UInt8(ascii: "=") else { return false }
    if index + 1 < pieces.count {
      guard case .literal(let next) = pieces[index + 1], next.utf8.first == UInt8(ascii: "&") || next.hasPrefix("#")
      else { return false }
    }
    guard let mark = written.firstIndex(of: UInt8(ascii: "?")), !written.contains(UInt8(ascii: "#")) else {
      return false
    }
    // The `=` before the placeholder must be the parameter's first one, unlike in `?filter=name={{name}}`.
    let start = max(mark, written.lastIndex(of: UInt8(ascii: "&")) ?? 0) + 1
    return written[start...].firstIndex(of: UInt8(ascii: "=")) == written.count - 1
  }
}

extension Reference {
  /// Percent-encodes this reference's `value` for use as the entire value of a query parameter.
  package func queryValue(_ value: [UInt8]) -> [UInt8] {
    // In base64, `+` is data rather than an encoded space, so it must be escaped.
    functions.last == .base64 ? PercentCode.encoded(value) : PercentCode.queryValue(value)
  }
}
