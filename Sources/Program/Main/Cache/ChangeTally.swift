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
  /// Redirects and dead links stay the same on any site, so the warnings ignore them.
  private var samePages = 0

  func begin() {
    counts = [:]
    samePages = 0
  }

  func add(_ line: ArraySlice<UInt8>) {
    guard let value = (try? JSONValue.parse(line))?["value"],
      let change = value[PageChange.field]?.string.flatMap(PageChange.init)
    else { return }
    counts[change, default: 0] += 1
    if change == .same, value["status"]?.int ?? 200 < 300 { samePages += 1 }
  }

  func shown(_ result: ArraySlice<UInt8>) -> ArraySlice<UInt8> { result }

  /// The member `changes` of the summary.
  var json: JSONValue {
    .object { object in for change in PageChange.allCases { object.member(change.rawValue, counts[change] ?? 0) } }
  }

  var warning: (code: String, text: String)? {
    let (changed, removed) = (counts[.changed] ?? 0, counts[.removed] ?? 0)
    let compared = changed + removed + samePages
    func isNearlyAll(_ count: Int) -> Bool { count > Self.fewPages && count * 10 >= compared * 9 }
    let pages = Quantity.counted(compared, "page")
    if isNearlyAll(removed) {
      let advice = "if the site hides its pages from visitors, check the credentials"
      return ("all_removed", "\(Quantity.count(removed)) of \(pages) were removed; \(advice)")
    }
    guard isNearlyAll(changed) else { return nil }
    let advice = "if each shows the time or a token, name the parts that matter with --extract, and only those count"
    return ("all_changed", "\(Quantity.count(changed)) of \(pages) have changed; \(advice)")
  }
}
