/// The invalid lines of one input: all are counted, and the first few are kept for the report.
package struct InvalidLines: Equatable, Sendable {
  private static let maxListed = 20

  package private(set) var count = 0
  /// The messages for the first invalid lines, each with a position and a cause.
  package private(set) var firstMessages: [String] = []

  package init() {}

  package mutating func record(_ problem: String) {
    count += 1
    if firstMessages.count < Self.maxListed { firstMessages.append(problem) }
  }

  /// One line for a single problem; otherwise the count, then a line for each.
  package var report: String {
    guard count > 1 else { return firstMessages.first ?? "" }
    let more = count > firstMessages.count ? ["and \(count - firstMessages.count) more"] : []
    return (["\(count) invalid lines:"] + firstMessages + more).joined(separator: "\n  ")
  }
}
