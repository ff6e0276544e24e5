import Clockwork
package import JSON

/// The successful result of a crawl's helper task, which read robots.txt or a sitemap, checked a link, or requested
/// nothing. Such a setup result is not a page, so `crawl` leaves it out of its output and its counts.
package struct CrawlSetup {
  /// The number of such results.
  package struct Counts {
    package private(set) var all = 0
    /// How many of them belong to seeds, the tasks that the user submitted. A crawl of URLs has one seed, and a crawl
    /// of a file has one for each site.
    fileprivate var seeds = 0

    package init() {}

    /// Reads the counts from the coordinator's description of a batch.
    package init(of batch: JSONValue) {
      all = batch["setup_results"]?.int ?? 0
      seeds = min(all, (batch["total"]?.int ?? 0) - (batch["added"]?.int ?? 0))
    }

    package mutating func add(_ setup: CrawlSetup) {
      all += 1
      if setup.isSeed { seeds += 1 }
    }
  }

  /// The result's `value`.
  private let value: JSONValue

  /// Returns nil unless `line` is the result of a helper task.
  package init?(_ line: ArraySlice<UInt8>) {
    guard line.firstMatch(of: Self.marker) != nil, let value = (try? JSONValue.parse(line))?["value"],
      value["crawl"] != nil
    else { return nil }
    self.value = value
  }

  private static let marker = Array("\"crawl\":".utf8)

  /// Whether this is the result of a seed, whose job is to read robots.txt.
  package var isSeed: Bool { value["crawl"]?.isString("robots") == true }

  /// Messages for the user about origins that are not crawled.
  package var remarks: [String] {
    (value["origins"]?.elements ?? []).compactMap { site in
      guard let origin = site["origin"]?.string, let cause = site["unreachable"]?.string else { return nil }
      return "\(origin) is not crawled, because its robots.txt is unreachable: \(cause)".printable
    }
  }

  /// Removes `count` setup results from a summary that groups by a member of `value`. They lack a page's members, so
  /// the summary counts them under "(none)".
  package static func subtracting(_ count: Int, fromSummary summary: JSONValue) -> JSONValue {
    let absent = "(none)"
    guard count > 0, summary["by"]?.string?.hasPrefix("value.") == true, let counts = summary["counts"],
      let remaining = counts[absent]?.int.map({ $0 - count })
    else { return summary }
    return .object { object in
      summary.forEachMember { if $0.string != "counts" { object.member($0.string, $1) } }
      object.object("counts") { values in
        counts.forEachMember { if $0.string != absent { values.member($0.string, $1) } }
        if remaining > 0 { values.member(absent, remaining) }
      }
    }
  }

  /// Removes the setup results from the counts in the API's description of a batch.
  package static func subtracting(_ counts: Counts, from batch: JSONValue) -> JSONValue {
    guard counts.all > 0 else { return batch }
    let surplus = ["total": counts.all, "ok": counts.all, "added": counts.all - counts.seeds]
    return .object { object in
      batch.forEachMember { key, value in
        guard let surplus = surplus[key.string], let number = value.int else { return object.member(key.string, value) }
        object.member(key.string, number - surplus)
      }
    }
  }
}
