import Clockwork
import Fetch
package import JSON

/// Detects a selector of `--extract` or `--each` that matches on no page. `--each` selects a page's repeated elements
/// (items), and `--extract` selects fields of the page or of each item.
package struct SelectorWatch {
  private struct Watched {
    /// The member of the result's value, or of each item, that the selector fills.
    let name: String
    /// The flag as the user typed it.
    let flag: String
    let isInItems: Bool
    /// The number of pages that were searched without a match.
    var pages = 0

    /// Nil if the selector was not applied to the page.
    func hasMatch(in value: JSONValue) -> Bool? {
      guard isInItems else { return value[name].map(Self.isMatch) }
      var hasMatch: Bool?
      value[ItemSelectors.field]?.forEachElement { item in
        if hasMatch != true { hasMatch = item[name].map(Self.isMatch) }
      }
      return hasMatch
    }

    private static func isMatch(_ field: JSONValue) -> Bool { !field.isNull && field.elements?.isEmpty != true }

    var warning: String {
      let scope = (isInItems ? "in the items of " : "on ") + pages.counted("page")
      let advice = isInItems ? ", which is relative to an item," : ""
      return
        "\(flag.printable) matched nothing \(scope); check its selector\(advice) against the page's source, "
        + "because scripts do not run"
    }
  }

  /// The selectors without a match so far.
  private var unmatched: [Watched] = []

  init() {}

  package init(_ choice: OutputChoice) {
    var isInItems = false
    if case .items(let selector) = choice.split {
      let flag = "--each" + (selector.map { " '\($0)'" } ?? "")
      unmatched = [Watched(name: ItemSelectors.field, flag: flag, isInItems: false)]
      isInItems = true
    }
    unmatched += choice.extracted.map { Watched(name: $0, flag: "--extract \($0)", isInItems: isInItems) }
  }

  package var isWatching: Bool { !unmatched.isEmpty }
  package var warnings: [String] { unmatched.filter { $0.pages > 0 }.map(\.warning) }
  /// The warnings that `observe` has not returned, because too few pages were searched to reach its threshold.
  package var unreported: [String] {
    unmatched.filter { (1..<FieldWatch.warningThreshold).contains($0.pages) }.map(\.warning)
  }

  /// - Returns: the warnings that are due now.
  package mutating func observe(_ result: JSONValue) -> [String] {
    guard isWatching, let value = result["value"] else { return [] }
    var due: [String] = []
    unmatched = unmatched.compactMap { watched in
      guard let hasMatch = watched.hasMatch(in: value) else { return watched }
      guard !hasMatch else { return nil }
      var watched = watched
      watched.pages += 1
      if watched.pages == FieldWatch.warningThreshold { due.append(watched.warning) }
      return watched
    }
    return due
  }
}
