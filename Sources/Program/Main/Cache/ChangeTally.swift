import Fetch
import JSON
import Job

/// Counts a job's results by their `value.change` field, which says how a page differs from its cached copy
/// (`--cache`). The counts cover all of the job's results, including those from earlier runs and batches.
///
/// Guarded by: the loop's thread, on which the command runs.
final class ChangeTally: JobReporter, @unchecked Sendable {
  /// No warning is given for this many pages or fewer, because so few pages can plausibly all change.
  private static let maxPagesWithoutWarning = 4

  private var counts: [PageChange: Int] = [:]
  /// The number of unchanged pages. Redirects are excluded, because they rarely change on any site.
  private var samePages = 0
  /// The number of pages that were missing in the cached response and are still missing.
  private var stillMissing = 0

  /// Resets the counts. Called before the job's complete results are passed to `add`.
  func begin() {
    counts = [:]
    samePages = 0
    stillMissing = 0
  }

  func add(_ line: ArraySlice<UInt8>) {
    guard let value = (try? JSONValue.parse(line))?["value"],
      let change = value[PageChange.field]?.string.flatMap(PageChange.init)
    else { return }
    counts[change, default: 0] += 1
    guard change == .same, case let status = value["status"]?.int ?? 200 else { return }
    if status < 300 { samePages += 1 }
    if CachedResponse.isMissing(status: status) { stillMissing += 1 }
  }

  func report(into findings: inout Findings) {
    let json = JSONValue.object {
      for change in PageChange.allCases { $0.member(change.rawValue, counts[change] ?? 0) }
    }
    findings.members.append(("changes", json))
    if let warning { findings.notices.append(warning) }
  }

  /// A warning if nearly all pages were removed or changed, which usually indicates a configuration problem.
  private var warning: Notice? {
    let changed = counts[.changed] ?? 0
    let missing = (counts[.removed] ?? 0) + stillMissing
    if let share = Self.nearlyAll(missing, against: changed + samePages) {
      let advice = "if the site hides its pages from visitors, check the credentials"
      return .warning(code: "all_removed", "\(share) have been removed; \(advice)")
    }
    let advice =
      "if each shows the time or a token, name the parts that matter with --extract, and only those count; "
      + "--markdown ignores sidebars"
    return Self.nearlyAll(changed, against: samePages).map {
      .warning(code: "all_changed", "\($0) have changed; \(advice)")
    }
  }

  /// Returns text such as "95 of 100 pages" if `count` is at least 90% of the total and exceeds
  /// `maxPagesWithoutWarning`; otherwise nil.
  private static func nearlyAll(_ count: Int, against others: Int) -> String? {
    // `count >= 9 * others` is the same as `count / (count + others) >= 0.9`.
    guard count > maxPagesWithoutWarning, count >= 9 * others else { return nil }
    return "\(Quantity.count(count)) of \(Quantity.counted(count + others, "page"))"
  }
}
