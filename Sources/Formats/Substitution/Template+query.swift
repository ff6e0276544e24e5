extension Template {
  /// Returns whether the placeholder `pieces[index]` is the entire value of a query parameter, as in `?q={{q}}&page=2`.
  /// If so, the caller must percent-encode delimiters such as `&` in the substituted text, or they would end the
  /// parameter.
  ///
  /// - Parameter renderedURL: The rendered text of the pieces before `index`.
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
    // The `=` before the placeholder must be the first `=` in the parameter. In `?filter=name={{name}}`, it is the
    // second, and the placeholder is only part of the value.
    let start = max(queryStart, renderedURL.lastIndex(of: UInt8(ascii: "&")) ?? 0) + 1
    return renderedURL[start...].firstIndex(of: UInt8(ascii: "=")) == renderedURL.count - 1
  }
}

extension Reference {
  /// Percent-encodes `value`, the text that this reference resolved to, for use as the entire value of a query
  /// parameter.
  package func queryValue(_ value: [UInt8]) -> [UInt8] {
    // `PlaceholderPercentEncoding.queryValue` keeps `+`, which a server reads as a space. In base64, `+` is data, so
    // base64 text gets the stricter encoding that also escapes `+`.
    functions.last == .base64 ? PlaceholderPercentEncoding.encoded(value) : PlaceholderPercentEncoding.queryValue(value)
  }
}
