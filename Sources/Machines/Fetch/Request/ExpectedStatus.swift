import JSON
import Messages

/// The response statuses that count as success: `"<400"`, `200`, `"200-299"`, or a list of these.
package struct ExpectedStatus: Sendable, Equatable {
  private var ranges: [ClosedRange<Int>]

  package static let all = ExpectedStatus(ranges: [0...999])
  package static let belowErrors = ExpectedStatus(ranges: [0...399])
  /// The default for crawls. A dead link is a finding of the crawl, not a failure.
  package static let crawled = ExpectedStatus(ranges: [0...399, 404...404, 410...410])
  /// The statuses that definitely show whether a resource, such as robots.txt, exists: all below 500, except 429.
  package static let definite = ExpectedStatus(ranges: [0...428, 430...499])
  /// The statuses with which another site rejects a bot or sheds load, so they do not show whether a link is dead.
  /// LinkedIn uses 999.
  package static let refusals = ExpectedStatus(ranges: [400...403, 405...409, 411...499, 503...504, 600...999])

  private init(ranges: [ClosedRange<Int>]) { self.ranges = ranges }

  init(_ argument: Argument) throws(ArgumentError) {
    guard argument.value.kind == .array else {
      ranges = [try Self.range(argument)]
      return
    }
    ranges = []
    for element in try argument.elements() { ranges.append(try Self.range(element)) }
    guard !ranges.isEmpty else { throw argument.invalid("must not be empty: no response could match") }
  }

  package mutating func insert(_ status: Int) { if !contains(status) { ranges.append(status...status) } }

  package func contains(_ status: Int) -> Bool { ranges.contains { $0.contains(status) } }

  /// Whether the status is listed by itself, and not only within a range.
  package func listsExplicitly(_ status: Int) -> Bool { ranges.contains(status...status) }

  package var text: String {
    ranges.map { range in
      switch (range.lowerBound, range.upperBound) {
      case (0, let high): "<\(high + 1)"
      case (let low, 999): ">=\(low)"
      case (let low, let high): low == high ? "\(low)" : "\(low)-\(high)"
      }
    }.joined(separator: ", ")
  }

  private static func range(_ argument: Argument) throws(ArgumentError) -> ClosedRange<Int> {
    if argument.value.kind == .number {
      let status = try argument.integer(in: 100...999)
      return status...status
    }
    guard let text = argument.value.string, let range = parse(text) else {
      throw argument.invalid("must be a status such as 200, \"<400\", \"200-299\", or a list of them")
    }
    return range
  }

  private static func parse(_ text: String) -> ClosedRange<Int>? {
    func status(_ text: some StringProtocol) -> Int? { Int(text).flatMap { (100...999).contains($0) ? $0 : nil } }
    if text.hasPrefix("<=") { return status(text.dropFirst(2)).map { 0...$0 } }
    if text.hasPrefix("<") { return status(text.dropFirst()).map { 0...($0 - 1) } }
    if text.hasPrefix(">=") { return status(text.dropFirst(2)).map { $0...999 } }
    if text.hasPrefix(">") { return status(text.dropFirst()).flatMap { $0 < 999 ? ($0 + 1)...999 : nil } }
    let bounds = text.split(separator: "-", omittingEmptySubsequences: false)
    if bounds.count == 2, let low = status(bounds[0]), let high = status(bounds[1]), low <= high { return low...high }
    return status(text).map { $0...$0 }
  }
}
