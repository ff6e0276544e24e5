/// The invalid lines of one input: all are counted, and the first few are kept for the report.
package struct InvalidLines: Equatable, Sendable {
  private static let maxListed = 20

  package private(set) var count = 0
  /// The messages for the first invalid lines, each with a position and a cause.
  package private(set) var first: [String] = []

  package init() {}

  package mutating func record(_ problem: String) {
    count += 1
    if first.count < Self.maxListed { first.append(problem) }
  }

  /// One line for a single problem; otherwise the count, then a line for each.
  package var report: String {
    guard count > 1 else { return first.first ?? "" }
    let more = count > first.count ? ["and \(count - first.count) more"] : []
    return (["\(count) invalid lines:"] + first + more).joined(separator: "\n  ")
  }
}
