package import JSON
package import Messages

/// What follows from one page.
package struct PageOutcome: Sendable {
  /// Why no page follows: `page_end` in the value.
  package enum End: String, Sendable {
    case last, empty
    /// A counter has passed the end, and the server says so by its status.
    case pastEnd = "past_end"
    /// The page has the content of the previous or the first one.
    case repeated
    /// The next URL or cursor was used before.
    case cycle
    case maxPages = "max_pages"
    case emptyPages = "empty_pages"

    /// Whether the response is not a page of its own, so that the value has no body.
    var isBeyondLastPage: Bool { self == .pastEnd || self == .repeated }
  }

  package let number: Int
  package let listing: UInt64
  package internal(set) var end: End?
  /// For a first page that lacks what the arguments point at.
  package internal(set) var note: String?
  /// Set for a response that has no new rows and is not the end either.
  package internal(set) var failure: (message: String, isRetryable: Bool)?
  /// Why the listing may be incomplete, although nothing proves it.
  package internal(set) var warnings: [(code: TaskWarnings.Code, message: String)] = []
  package internal(set) var child: ChildTask?
  /// Reasons why pages or rows may be missing, for the batch's summary.
  package internal(set) var skipped: [String] = []
  /// Whether the response's body belongs in the value.
  package internal(set) var hasBody = true

  /// The members that the page's value gets.
  package static let fieldNames = ["page", "listing", "page_end", "page_note"]

  /// Makes the batch count a reason once for this listing. A batch counts a key only under its first reason.
  package func skipKey(for reason: String) -> OnceKey {
    OnceKey(hash: TaskKey.mix(listing ^ TaskKey(reason.utf8).hash))
  }

  package func write(into value: inout JSONWriter) {
    value.member("page", number)
    value.member("listing", String(listing, radix: 16))
    value.member("page_end", ifPresent: end?.rawValue)
    value.member("page_note", ifPresent: note)
  }
}
