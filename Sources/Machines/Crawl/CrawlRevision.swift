/// The version of the crawl rules, which stays fixed from a crawl's first task to its last. The batch stores the
/// deduplication keys of its URLs, so changing the duplicate rules would request pages twice.
package enum CrawlRevision: Int, Sendable {
  /// Guesses session ids by name and calendars by date, and never leaves the origins that it began with. Only stored
  /// crawls have it.
  case first = 1
  case second = 2

  /// Journal format 1 also has the numbers 3 and 4, for the rules of `second`.
  init?(stored number: Int) { self.init(rawValue: number == 3 || number == 4 ? 2 : number) }
}
