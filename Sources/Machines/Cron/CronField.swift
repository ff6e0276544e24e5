/// One field of a cron expression: a list of `*`, values and ranges, each with an optional step, as in `0,30-50/5`.
struct CronField: Sendable {
  struct Kind {
    let title: String
    let range: ClosedRange<Int>
    /// The names of the values, starting with the lowest.
    var names: [String] = []

    static let minute = Kind(title: "minute", range: 0...59)
    static let hour = Kind(title: "hour", range: 0...23)
    static let day = Kind(title: "day", range: 1...31)
    static let month = Kind(
      title: "month", range: 1...12,
      names: ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"])
    static let weekday = Kind(
      title: "weekday", range: 0...7, names: ["sun", "mon", "tue", "wed", "thu", "fri", "sat", "sun"])
  }

  /// Whether the field is exactly `*`. Any other field is restricted, including `*/2`.
  let isWildcard: Bool
  /// Has a bit for each value that matches.
  private var values: UInt64 = 0

  init(_ text: Substring, _ kind: Kind) throws(CronExpression.ParseError) {
    isWildcard = text == "*"
    for item in text.split(separator: ",", omittingEmptySubsequences: false) {
      for value in try Self.values(of: item, kind) { values |= 1 << value }
    }
  }

  func contains(_ value: Int64) -> Bool { values >> value & 1 == 1 }

  /// The lowest value that matches, and is not less than `start`.
  func first(from start: Int64) -> Int64? {
    let later = values >> start
    return later == 0 ? nil : start + Int64(later.trailingZeroBitCount)
  }

  private static func values(of item: Substring, _ kind: Kind) throws(CronExpression.ParseError) -> StrideThrough<Int> {
    func error(_ reason: String) -> CronExpression.ParseError {
      .init(message: "has the \(kind.title) '\(item)', \(reason)")
    }
    let limits = kind.range
    let parts = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    guard let step = parts.count == 1 ? 1 : number(parts[1]), (1...limits.upperBound).contains(step) else {
      throw error(
        "whose step must be from 1 to \(limits.upperBound); a longer period needs a higher field, or an interval")
    }
    guard parts[0] != "*" else { return stride(from: limits.lowerBound, through: limits.upperBound, by: step) }
    let ends = parts[0].split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false).map { value($0, kind) }
    guard let first = ends[0], var last = ends[ends.count - 1] else {
      let names = kind.names.isEmpty ? "" : ", or a name such as \(kind.names[1])"
      throw error("which must be from \(limits.lowerBound) to \(limits.upperBound)\(names)")
    }
    // `5/15` continues to the highest value, and so does a range that ends on Sunday.
    let endsOnHighest = last < first && !kind.names.isEmpty && kind.names[last - limits.lowerBound] == kind.names.last
    if ends.count == 1 && parts.count == 2 || endsOnHighest { last = limits.upperBound }
    guard first <= last else { throw error("which ends before it starts; list two ranges instead") }
    return stride(from: first, through: last, by: step)
  }

  private static func value(_ text: Substring, _ kind: Kind) -> Int? {
    if let index = kind.names.firstIndex(of: text.lowercased()) { return kind.range.lowerBound + index }
    return number(text).flatMap { kind.range.contains($0) ? $0 : nil }
  }

  private static func number(_ text: Substring) -> Int? { text.utf8.allSatisfy { $0 &- 0x30 < 10 } ? Int(text) : nil }
}
