import Fetch
import JSON
import Job

/// Counts the `value.change` of all results of a job, whichever run or batch they come from.
///
/// Guarded by: the loop's thread, on which the command runs.
final class ChangeTally: ResultObserver, @unchecked Sendable {
  /// So few pages may all have changed.
  private static let fewPages = 4

  private var counts: [PageChange: Int] = [:]
  /// The results that are the same, without redirects, which rarely change on any site.
  private var samePages = 0
  private var stillMissing = 0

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

  func shown(_ result: ArraySlice<UInt8>) -> ArraySlice<UInt8> { result }

  /// The member `changes` of the summary.
  var json: JSONValue {
    .object { object in for change in PageChange.allCases { object.member(change.rawValue, counts[change] ?? 0) } }
  }

  var warning: (code: String, text: String)? {
    let (changed, missing) = (counts[.changed] ?? 0, (counts[.removed] ?? 0) + stillMissing)
    if let share = Self.nearlyAll(missing, against: changed + samePages) {
      let advice = "if the site hides its pages from visitors, check the credentials"
      return ("all_removed", "\(share) have been removed; \(advice)")
    }
    let advice =
      "if each shows the time or a token, name the parts that matter with --extract, and only those count; "
      + "--markdown ignores sidebars"
    return Self.nearlyAll(changed, against: samePages).map { ("all_changed", "\($0) have changed; \(advice)") }
  }

  /// The share in words; nil unless it is 90% or more.
  private static func nearlyAll(_ count: Int, against others: Int) -> String? {
    guard count > fewPages, count >= 9 * others else { return nil }
    return "\(Quantity.count(count)) of \(Quantity.counted(count + others, "page"))"
  }
}
