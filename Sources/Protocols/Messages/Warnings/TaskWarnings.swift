package import JSON

/// The warnings attached to a task's result, each a reason to suspect that the result is not what the user wanted. A
/// result has at most one warning per code.
package struct TaskWarnings: Equatable, Sendable {
  package struct Code: Equatable, Sendable {
    /// Part of the result was masked because it equals a secret. A short secret can match unrelated data.
    package static let masked = Code(rawValue: "masked")
    /// Only the start of a page was parsed, or only its first URLs were listed.
    package static let truncated = Code(rawValue: "truncated")
    /// A crawl skipped links that may trigger an action, such as logging out.
    package static let actionLinks = Code(rawValue: "action_links")
    /// A task with a start time ran on a node whose clock is wrong.
    package static let clockOffset = Code(rawValue: "clock_offset")
    /// A write request got a 2xx status, but its JSON response reports an error.
    package static let errorInBody = Code(rawValue: "error_in_body")
    /// A request to another origin was sent without the user's credentials or headers.
    package static let headersWithheld = Code(rawValue: "headers_withheld")
    /// The total that a listing (all pages of one paginated API request) announces changed between its pages.
    package static let listingChanged = Code(rawValue: "listing_changed")
    /// Links that differ only in what looks like a session ID were treated as one URL.
    package static let mergedURLs = Code(rawValue: "merged_urls")
    /// A page was requested without cookies that it may need.
    package static let missingCookies = Code(rawValue: "missing_cookies")
    /// A crawl did not follow a link to a previously crawled page, because the link now has `rel=nofollow`. Wikis mark
    /// links to deleted pages this way.
    package static let nofollowLink = Code(rawValue: "nofollow_link")
    /// A task succeeded without saving a file.
    package static let nothingSaved = Code(rawValue: "nothing_saved")
    /// No fields or Markdown could be extracted from a body, or XML was parsed as HTML.
    package static let notExtracted = Code(rawValue: "not_extracted")
    /// A cached response may have been fetched with different secrets or through a different proxy.
    package static let otherSource = Code(rawValue: "other_source")
    /// A link from a public site to a private address was not requested (SSRF protection).
    package static let privateAddress = Code(rawValue: "private_address")
    /// A crawl could not check an external link, because the link redirects in a loop and sets a cookie. A browser,
    /// which sends the cookie back, may still get the page.
    package static let redirectLoop = Code(rawValue: "redirect_loop")
    /// A paginated listing ended because a page repeated an earlier one.
    package static let repeatedPage = Code(rawValue: "repeated_page")
    /// A file was saved without decoding the response's content encoding.
    package static let savedCompressed = Code(rawValue: "saved_compressed")
    /// The saved response may not be the requested file, such as an HTML page under a `.jpg` name.
    package static let savedSubstitute = Code(rawValue: "saved_substitute")
    /// A page is built by scripts, so its HTML lacks the content.
    package static let scriptPage = Code(rawValue: "script_page")
    /// A paginated listing may have ended early. For example, the first page linked to a next page that was empty.
    package static let unfollowedPage = Code(rawValue: "unfollowed_page")

    /// Returns the warning code for a sanity check that found a problem but does not fail the task. That happens if the
    /// user chose to ignore the check, or if the evidence for the problem is inconclusive or contradicted.
    package static func check(_ check: Check) -> Code { Code(rawValue: check.rawValue) }

    fileprivate let rawValue: String
  }

  package struct Warning: Equatable, Sendable {
    /// The warning code. It is a string because stored results may have codes that `Code` does not define.
    package let code: String
    /// The warning text. Every client that reads the batch sees it, so it must not contain credentials.
    package let message: String
  }

  /// The maximum number of distinct warning codes that are kept.
  static let maxCodeCount = 32
  private static let maxCodeBytes = 64
  private static let maxMessageBytes = 1_024

  package private(set) var all: [Warning] = []

  package init() {}

  package init(json: JSONValue) {
    json.forEachElement { warning in
      if let code = warning["code"]?.string { add(code: code, warning["message"]?.string ?? "") }
    }
  }

  package mutating func add(_ code: Code, _ message: String) { add(code: code.rawValue, message) }

  private mutating func add(code: String, _ message: String) {
    guard all.count < Self.maxCodeCount, code.utf8.count <= Self.maxCodeBytes, !all.contains(where: { $0.code == code })
    else { return }
    all.append(Warning(code: code, message: String(decoding: message.utf8.prefix(Self.maxMessageBytes), as: UTF8.self)))
  }

  /// Writes the `warnings` member into an open object.
  package func write(into result: inout JSONWriter) {
    result.array("warnings") { list in
      for warning in all {
        list.object {
          $0.member("code", warning.code)
          $0.member("message", warning.message)
        }
      }
    }
  }
}
