import Messages

/// The edition of the rules that a crawl keeps from its first task to its last. The batch stores the keys of its URLs,
/// so other duplicate rules would request pages twice, and each task must be one that its node can read.
package enum CrawlRevision: Int, Sendable {
  /// Guesses session ids by name and calendars by date, and never leaves the origins that it began with.
  case first = 1
  case second = 2

  /// An older coordinator would give the tasks of the second revision to any node.
  package init(coordinatorVersion: Int) { self = coordinatorVersion >= MessageVersion.crawlRevision ? .second : .first }
}
