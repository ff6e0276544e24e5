import HTTP
import JSON
import Messages

/// Detects the crawler trap of an endless calendar, in which every month links to the next.
///
/// A chain is a path of links through pages whose URLs differ only in their dates, such as `/events/2031/5` and
/// `/events/2031/6`. An archive forms such a chain too, but each of its pages links to content of its own, whereas the
/// empty pages of a calendar all have the same links. This type therefore tracks when the links that leave the chain
/// ("other links") last changed.
///
/// A URL's `subject` is a hash of the URL without its dates.
struct CalendarChain: Equatable, Sendable {
  /// The number of pages in the chain so far, capped at `CrawlLimits.calendarPages`.
  var length = 0
  /// The year of the last page whose other links differed from those of the pages before it.
  var lastChangeYear = 0
  /// A one-byte digest for each of the last four sets of other links. Several are kept because a calendar's views, such
  /// as day and month, alternate.
  var digests: UInt32 = 0

  /// Returns the chain with this page added.
  ///
  /// - Parameter links: the page's links that are in the crawl's scope.
  func extended(by page: URLDate, at url: CrawlURL, links: [FoundLink], in currentYear: Int) -> CalendarChain {
    // The range is 1...255, because a zero byte in `digests` is an unused entry.
    let digest = UInt32(Self.digest(of: links, on: page, at: url, in: currentYear) % 255 + 1)
    let isKnown = (0..<4).contains { digests >> (8 * $0) & 0xff == digest }
    // New links count only in plausible years. Otherwise a calendar with a box of random links would never end.
    let isPlausibleYear = (CrawlLimits.firstArchiveYear...currentYear + CrawlLimits.plannedYears).contains(page.year)
    return CalendarChain(
      length: min(length + 1, CrawlLimits.calendarPages),
      lastChangeYear: length == 0 || !isKnown && isPlausibleYear ? page.year : lastChangeYear,
      digests: isKnown ? digests : digests << 8 | digest)
  }

  /// Whether the crawl should stop at this link of the chain's last page. That is so if the chain is long, has had no
  /// new links for years, and the link leads to a year that is out of bounds.
  func ends(before link: URLDate, from page: URLDate, in currentYear: Int) -> Bool {
    length >= CrawlLimits.calendarPages && abs(link.year - lastChangeYear) > CrawlLimits.emptyYears
      && abs(page.year - lastChangeYear) >= CrawlLimits.emptyYears
      && Self.isRunaway(from: page, to: link, in: currentYear)
  }

  /// Whether a link leads to a year that is out of bounds, and further from the present.
  static func isRunaway(from page: URLDate, to link: URLDate, in currentYear: Int) -> Bool {
    link.year > max(page.year, currentYear + CrawlLimits.yearsAhead)
      || link.year < min(page.year, CrawlLimits.firstYear)
  }

  /// A digest of the page's links that leave the chain.
  private static func digest(of links: [FoundLink], on page: URLDate, at url: CrawlURL, in currentYear: Int) -> UInt64 {
    // A dated link such as `/report/1975-03` may be an archive's content, so it is hashed with its date. On a page in
    // the future, or as a calendar export or a return link, it is hashed without its date, and so is the same on every
    // page.
    let mayBeArchive = page.year <= currentYear
    var others = Set<UInt64>()
    // Links within the chain to a shorter period, such as from a month to its days.
    var details = Set<UInt64>()
    for link in links {
      guard let date = URLDate(link.url) else {
        others.insert(link.key.hash)
        continue
      }
      if date.subject != page.subject {
        others.insert(mayBeArchive && !date.isExport && !link.url.leadsBack(to: url) ? link.key.hash : date.subject)
      } else if mayBeArchive, date.precision > page.precision {
        details.insert(link.key.hash)
      }
    }
    // A calendar's grid links to all its days, even empty ones, so a grid is ignored. A day that turns out to have
    // content resumes the chain: see `CrawlStep.withheldLink`.
    return others.union(details.count < CrawlLimits.gridCells ? details : []).reduce(0, ^)
  }
}

extension CrawlURL {
  /// Whether the query contains the page's path, as in `/login?next=/events/2031/5`.
  fileprivate func leadsBack(to page: CrawlURL) -> Bool {
    let target = PercentEncoding.decoded(page.pathAndQuery, plusIsSpace: false)
    return PercentEncoding.decoded(query, plusIsSpace: false)[...].firstMatch(of: target) != nil
  }
}
