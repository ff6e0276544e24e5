extension Template {
  /// Returns whether the placeholder `pieces[index]` is the entire value of a query parameter, as in `?q={{q}}&page=2`.
  /// If so, delimiters in its value must be encoded so that they do not end the parameter.
  ///
  /// - Parameter renderedURL: The part of the URL that has been rendered so far.
  package static func isQueryValue(_ index: Int, of pieces: [Piece], after renderedURL: [UInt8]) -> Bool {
    guard index > 0, case .literal = pieces[index - 1], renderedURL.last == UInt8(ascii: "=") else { return false }
    if index + 1 < pieces.count {
      guard case .literal(let next) = pieces[index + 1], next.utf8.first == UInt8(ascii: "&") || next.hasPrefix("#")
      else { return false }
    }
    guard let queryStart = renderedURL.firstIndex(of: UInt8(ascii: "?")), !renderedURL.contains(UInt8(ascii: "#"))
    else {
      return false
    }
    // The `=` before the placeholder must be the parameter's first one, unlike in `?filter=name={{name}}`.
    let start = max(queryStart, renderedURL.lastIndex(of: UInt8(ascii: "&")) ?? 0) + 1
    return renderedURL[start...].firstIndex(of: UInt8(ascii: "=")) == renderedURL.count - 1
  }
}

extension Reference {
  /// Percent-encodes this reference's `value` for use as the entire value of a query parameter.
  package func queryValue(_ value: [UInt8]) -> [UInt8] {
    // In base64, `+` is data rather than an encoded space, so it must be escaped.
    functions.last == .base64 ? PlaceholderPercentEncoding.encoded(value) : PlaceholderPercentEncoding.queryValue(value)
  }
}
