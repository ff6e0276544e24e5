package import JSON

/// Reasons to suspect that a result is not what the user wanted. A result has at most one warning of each code.
package struct TaskWarnings: Equatable, Sendable {
  package enum Code: String, Sendable {
    case masked, truncated
    case actionLinks = "action_links"
    case errorInBody = "error_in_body"
    case headersWithheld = "headers_withheld"
    case listingChanged = "listing_changed"
    case loginPage = "login_page"
    case nothingSaved = "nothing_saved"
    case notExtracted = "not_extracted"
    case repeatedPage = "repeated_page"
    case savedCompressed = "saved_compressed"
    case savedSubstitute = "saved_substitute"
    case unfollowedPage = "unfollowed_page"
  }

  package struct Warning: Equatable, Sendable {
    /// A newer node may send codes that `Code` lacks.
    package let code: String
    /// Shown to every reader of the batch, so it must not contain credentials.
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

  /// Writes the member `warnings`.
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
