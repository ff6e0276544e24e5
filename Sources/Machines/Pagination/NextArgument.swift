package import JSON

/// The `next` argument of an `http` task, which configures pagination. It is either a rule for finding the next page,
/// such as `"link"`, or an object with the rule in `by` and further options.
package struct NextArgument: Sendable {
  /// Where a page reports the total number of rows. `detected` looks under commonly used names.
  package enum Total: Equatable, Sendable {
    case detected, ignored
    case at(PagePointer)

    package init(_ text: String) throws(PagingError) { self = text == "none" ? .ignored : .at(try PagePointer(text)) }
  }

  package static let defaultMaxPages = 100_000
  package static let maxPagesRange = 1...100_000_000
  /// The default of `max_body_bytes` for paginated requests, because many pages exceed the usual 1 MiB.
  package static let defaultBodyBytes = 32 << 20
  private static let names = ["by", "rows", "while", "total", "max_pages", "state"]

  package let rule: NextRule
  /// The location of a page's rows. If nil, all arrays near the top of the document count as rows.
  private(set) var rows: PagePointer?
  /// Pagination continues only while this is true.
  private(set) var condition: PageCondition?
  private(set) var total = Total.detected
  private(set) var maxPages: Int?
  /// The progress that the previous page's task passed on.
  private(set) var state = PageState()
  private let ruleText: String

  package init(_ value: JSONValue) throws(PagingError) {
    guard let text = value.string ?? value["by"]?.string else {
      throw PagingError("must be a rule such as \"link\" or \"page=+1\", or an object with a rule in by")
    }
    ruleText = text
    rule = try NextRule(text)
    for (key, member) in value.members ?? [] where !member.isNull {
      switch key {
      case "by": break
      case "rows": rows = try PagePointer(member.string ?? member.text)
      case "while": condition = try PageCondition(member.string ?? member.text)
      case "total": total = try Total(member.string ?? member.text)
      case "max_pages":
        guard let count = member.int, Self.maxPagesRange.contains(count) else {
          throw PagingError("max_pages must be an integer from 1 to \(Self.maxPagesRange.upperBound)")
        }
        maxPages = count
      case "state":
        guard let state = PageState(json: member) else { throw PagingError("state is set by the previous page only") }
        self.state = state
      default:
        throw PagingError("has no member '\(key.truncated)'; known: \(Self.names.dropLast().joined(separator: ", "))")
      }
    }
  }

  /// The number of this page, starting at 1.
  package var pageNumber: Int { state.number }

  /// The ID of the listing, which is the sequence of pages that follow from one first page. Nil on the first page.
  package var listingID: UInt64? { state.number > 1 ? state.listingID : nil }

  /// Whether the rule pages backward, so that the server's "next" page is one that was already fetched.
  var runsBackward: Bool {
    let text = ruleText.lowercased()
    return text.contains("prev") || text.hasSuffix("startcursor") || text.hasSuffix("/before")
  }

  /// Whether a body that is not JSON fails the page.
  package var needsDocument: Bool {
    if case .body = rule.source { true } else { rows != nil || condition != nil }
  }

  /// Returns the patch that turns this task into the task for another page.
  func patch(for state: PageState) -> JSONValue {
    .object { task in
      task.object("args") { args in
        args.object("next") { next in
          next.member("by", ruleText)
          next.member("state", state.json)
        }
      }
    }
  }
}
