package import JSON
package import Messages

/// The result of evaluating one page of a listing (the sequence of pages fetched from a paginated API): the task for
/// the next page, or the reason why the listing ends.
package struct PageOutcome: Sendable {
  /// Why no page follows. The task's result reports it as `page_end`.
  package enum End: String, Sendable {
    case last, empty
    /// The page or offset counter has passed the last page, and the server responded with an error.
    case pastEnd = "past_end"
    /// The page has the same content as the previous page or the first page.
    case repeated
    /// The next URL or cursor was used before.
    case cycle
    case maxPages = "max_pages"
    /// Too many consecutive pages were empty.
    case emptyPages = "empty_pages"

    /// Whether the response is not a real page, so that the task's result omits the body.
    var isBeyondLastPage: Bool { self == .pastEnd || self == .repeated }
  }

  /// The page number, starting at 1.
  package let number: Int
  /// The ID that all pages of the listing share.
  package let listingID: UInt64
  package internal(set) var end: End?
  /// A message that the first page lacks a value that the pagination options refer to.
  package internal(set) var missingValueNote: String?
  /// Set if the page's task fails, because the response has an error instead of rows, or has no new rows although the
  /// listing is incomplete.
  package internal(set) var failure: (message: String, isRetryable: Bool)?
  /// Why the listing may be incomplete, although nothing proves it.
  package internal(set) var warnings: [(code: TaskWarnings.Code, message: String)] = []
  /// The task to add to the batch for the next page.
  package internal(set) var nextPageTask: ChildTask?
  /// Codes for the reasons why pages or rows may be missing, such as `max_pages`, for the batch's summary.
  package internal(set) var skipReasons: [String] = []
  /// Whether the task's result includes the response body.
  package internal(set) var hasBody = true

  /// The members that pagination adds to the task's result.
  package static let fieldNames = ["page", "listing", "page_end", "page_note"]

  /// Returns a deduplication key that makes the batch count a skip reason once per listing. The reason is hashed into
  /// the key, because a batch counts each key only once, whatever the reason.
  package func skipKey(for reason: String) -> OnceKey {
    OnceKey(hash: TaskKey.mix(listingID ^ TaskKey(reason.utf8).hash))
  }

  package func write(into value: inout JSONWriter) {
    value.member("page", number)
    value.member("listing", String(listingID, radix: 16))
    value.member("page_end", ifPresent: end?.rawValue)
    value.member("page_note", ifPresent: missingValueNote)
  }
}
