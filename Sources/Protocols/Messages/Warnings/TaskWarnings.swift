package import JSON

/// The warnings attached to a task's result, each a reason to suspect that the result is not what the user wanted. A
/// result has at most one warning per code.
package struct TaskWarnings: Equatable, Sendable {
  package struct Code: Equatable, Sendable {
    package static let masked = Code(rawValue: "masked")
    package static let truncated = Code(rawValue: "truncated")
    package static let actionLinks = Code(rawValue: "action_links")
    package static let clockOffset = Code(rawValue: "clock_offset")
    package static let errorInBody = Code(rawValue: "error_in_body")
    package static let headersWithheld = Code(rawValue: "headers_withheld")
    package static let listingChanged = Code(rawValue: "listing_changed")
    package static let mergedURLs = Code(rawValue: "merged_urls")
    package static let missingCookies = Code(rawValue: "missing_cookies")
    package static let nofollowLink = Code(rawValue: "nofollow_link")
    package static let nothingSaved = Code(rawValue: "nothing_saved")
    package static let notExtracted = Code(rawValue: "not_extracted")
    package static let otherSource = Code(rawValue: "other_source")
    package static let privateAddress = Code(rawValue: "private_address")
    package static let redirectLoop = Code(rawValue: "redirect_loop")
    package static let repeatedPage = Code(rawValue: "repeated_page")
    package static let savedCompressed = Code(rawValue: "saved_compressed")
    package static let savedSubstitute = Code(rawValue: "saved_substitute")
    package static let scriptPage = Code(rawValue: "script_page")
    package static let unfollowedPage = Code(rawValue: "unfollowed_page")

    /// Returns the warning code for a `Check` that is ignored, overruled or inconclusive.
    package static func check(_ check: Check) -> Code { Code(rawValue: check.rawValue) }

    fileprivate let rawValue: String
  }

  package struct Warning: Equatable, Sendable {
    /// The warning code. It is a string because a newer node may send codes that `Code` does not define.
    package let code: String
    /// The warning text. Every client that reads the batch sees it, so it must not contain credentials.
    package let message: String
  }

  static let codeLimit = 32
  private static let codeBytes = 64
  private static let messageBytes = 1_024

  package private(set) var all: [Warning] = []

  package init() {}

  package init(json: JSONValue) {
    json.forEachElement { warning in
      if let code = warning["code"]?.string { add(code: code, warning["message"]?.string ?? "") }
    }
  }

  package mutating func add(_ code: Code, _ message: String) { add(code: code.rawValue, message) }

  private mutating func add(code: String, _ message: String) {
    guard all.count < Self.codeLimit, code.utf8.count <= Self.codeBytes, !all.contains(where: { $0.code == code })
    else { return }
    all.append(Warning(code: code, message: String(decoding: message.utf8.prefix(Self.messageBytes), as: UTF8.self)))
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
