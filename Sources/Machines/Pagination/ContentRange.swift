import HTTP

/// A `Content-Range` header that counts the rows (records) of a paginated API instead of bytes. Examples are
/// PostgREST's `0-99/250` and `items 0-99/250`, both of which mean the first 100 of 250 rows.
struct ContentRange: Equatable {
  /// The offset of the page's first row, which servers count from 0 or from 1. Nil for `*/250`.
  let start: Int?
  let total: Int

  /// Returns nil if the header counts bytes or has no total.
  init?(_ text: String) {
    // The unit is the leading run of ASCII alphabetic characters (`| 0x20` lowercases them), `_` and `-`.
    let unit = text.utf8.prefix { ($0 | 0x20) &- 0x61 < 26 || $0 == UInt8(ascii: "_") || $0 == UInt8(ascii: "-") }
    let parts = text[unit.endIndex...].drop { $0 == " " || $0 == "=" }.split(separator: "/")
    guard text[..<unit.endIndex].lowercased() != "bytes", parts.count == 2, let total = Int(parts[1]),
      PageState.validCounts.contains(total)
    else { return nil }
    let bounds = parts[0].split(separator: "-").map { Int($0) }
    guard parts[0] == "*" || bounds.count == 2 && !bounds.contains(nil) else { return nil }
    start = bounds[0]
    self.total = total
  }

  /// Whether earlier rows precede the page. A start of 1 does not count, because some servers count from 1.
  var hasEarlierRows: Bool { start ?? 0 > 1 }

  /// Whether the request's `Prefer` header lets the server estimate the total with its query planner, which may be very
  /// inaccurate.
  static func isEstimated(by headers: HTTPHeaders) -> Bool {
    headers.values("prefer").flatMap { $0.lowercased().split(whereSeparator: ",;".contains) }.contains {
      ["count=planned", "count=estimated"].contains($0.filter { $0 != " " && $0 != "\"" })
    }
  }
}
