import HTTP
import JSON

/// Counts the rows (records) and pages of a listing (the sequence of pages fetched from a paginated API), and compares
/// them with the totals that the server announced. This detects a listing that ends early, for example after 900 of
/// 1,000 rows. Each page is a separate task, which passes the tally to the next page's task as JSON.
///
/// `PageClaims` holds what one response announces: totals, a next page, and flags (Booleans such as `has_more`). The
/// rule (`NextRule`) is the user's way to request the next page: by a URL, a cursor, or a counter (a page number or
/// offset that is incremented).
struct ListingTally: Sendable {
  // The names of query parameters that select a page. They show whether a listing starts in the middle.
  private static let offsetNames: Set = ["offset", "skip", "start", "startat", "startindex", "from", "pageoffset"]
  private static let pageNames: Set = ["page", "p", "pagenumber", "pageno", "pagenum", "paged"]
  private static let cursorNames: Set = [
    "cursor", "after", "next", "startingafter", "pagetoken", "nexttoken", "skiptoken", "pageafter", "pagecursor",
    "sinceid",
  ]

  /// Parameter names that are just as often filters, usually by date.
  private static let ambiguousNames: Set = ["start", "from", "after", "p"]

  /// The numbers of rows and pages so far. Both are nil if the listing started in the middle, or if a node of an
  /// earlier version fetched one of its pages.
  private var rows: Int?
  private var pages: Int?
  /// The duplicates that are included in `rows`.
  private(set) var repeats = RecentIDs.Repeats()
  /// The latest row IDs, for detecting duplicates. Nil if IDs do not identify the rows.
  private var ids: RecentIDs? = RecentIDs()
  /// Whether a page was requested without the credentials, so that the server may have listed only public rows.
  var hasAnonymousPage = false
  /// The lowest total that any page announced, because rows may be added or deleted during the listing.
  private var total: Int?
  /// The lowest page count that any page announced.
  private var totalPages: Int?
  /// Whether more pages follow, according to the latest page's flag or total. Nil if unknown.
  private(set) var expectsMore: Bool?
  /// Whether the latest nonempty page had a flag that marks it as the last page.
  private(set) var hasExplicitEnd = false
  /// Whether a total came from a response header.
  private(set) var hasTotalHeader = false
  /// Whether the number of rows so far equals the announced total.
  private(set) var meetsTotal = false
  /// Whether rows were skipped because the counter's step exceeded a page's row count.
  var hasGap = false
  /// Where the first page names a next URL or cursor that the counter does not follow, such as `/paging/next`.
  private(set) var unfollowedNext: String?

  init() {}

  /// Creates the tally for a first page. If the user's request starts in the middle, as with `?page=5`, the server's
  /// totals cannot be reached, so rows and pages are not counted.
  ///
  /// - Parameters:
  ///   - position: the first request's cursor or counter value.
  ///   - hasPrevious: whether the response indicates that a page precedes it.
  init(startingAt position: String?, of url: String, rule: NextRule, hasPrevious: Bool) {
    // These values conventionally request the first page. So does a `position` of 1, because page numbers start there.
    func isStart(_ text: String) -> Bool { ["", "0", "*", "-1"].contains(text) }
    var startsInMiddle = hasPrevious || position.map { !isStart($0) && $0 != "1" } == true
    for item in Query((ParsedURL(url)?.query ?? "").utf8).items where !isStart(item.value) {
      let name = PageClaims.normalized(item.name)
      let isDate = item.value.prefix(4).allSatisfy(\.isNumber) && item.value.dropFirst(4).first == "-"
      // Treat an ambiguous name as a filter if the rule pages by another parameter. If the rule has no parameter, treat
      // it as a filter only if its value is a date.
      if Self.ambiguousNames.contains(name), rule.parameter.map({ $0.name != item.name }) ?? isDate { continue }
      let isOffset = Self.offsetNames.contains(name) && Int(item.value) != nil
      if isOffset || Self.cursorNames.contains(name) || Self.pageNames.contains(name) && item.value != "1" {
        startsInMiddle = true
      }
    }
    // `page=+2` asks for every other page.
    if case .counter(let parameter, let step?) = rule, step > 1, Self.pageNames.contains(parameter.name) {
      startsInMiddle = true
    }
    if !startsInMiddle {
      rows = 0
      pages = 0
    }
  }

  /// Counts a page, and updates what is known about the end of the listing.
  ///
  /// - Parameter pageNumber: the value of a counter that counts pages.
  mutating func add(_ content: PageContent, _ claims: PageClaims, pageNumber: Int?) {
    // Ignore an empty page that follows other pages, because some servers report a total of 0 beyond the end.
    guard !content.isEmpty || pages == 0 else { return }
    total = lowest(total, claims.total)
    hasTotalHeader = hasTotalHeader || claims.hasTotalHeader
    guard !content.isEmpty else { return }
    totalPages = lowest(totalPages, claims.pageCount)
    rows = content.rows == nil ? nil : rows.map { $0 + (content.rowCount ?? 0) }
    if let page = content.rows, rows != nil, total != nil { countRepeats(in: page) }
    pages = pages.map { $0 + 1 }
    // Whether the counts have reached the totals that this page announces. A vague total, such as a field called
    // `count`, may be only the size of the page, so it proves nothing on the first page.
    let meetsRows = rows != nil && rows == claims.total && !(claims.isTotalVague && pages == 1)
    let meetsPages = claims.pageCount != nil && claims.pageCount == pages ?? pageNumber
    // Later pages need not repeat the total, so fall back to the earlier one. `missingRows` also requires that the
    // total is met without counting duplicates.
    meetsTotal = (pages == 1 ? meetsRows : rows != nil && rows == claims.total ?? total) && missingRows == nil
    hasExplicitEnd = claims.more?.value == false
    if meetsTotal { hasGap = false }
    // An explicit flag decides. Without one, a reached total marks the end, unless the page names a next page.
    expectsMore = claims.more?.value ?? ((meetsRows || meetsPages) && claims.next == nil ? false : nil)
  }

  /// Adds the page's duplicate rows to `repeats`. Stops counting duplicates if IDs turn out not to identify the rows.
  private mutating func countRepeats(in page: JSONValue) {
    guard let pageRepeats = ids?.add(page) else {
      ids = nil
      repeats = RecentIDs.Repeats()
      return
    }
    repeats.rows += pageRepeats.rows
    repeats.ids += pageRepeats.ids
  }

  /// Returns the lower total. Keeps the earlier total once a page was fetched without credentials, because such a page
  /// may count only public rows.
  private func lowest(_ earlier: Int?, _ announced: Int?) -> Int? {
    hasAnonymousPage ? earlier ?? announced : [earlier, announced].compactMap(\.self).min()
  }

  /// Records whether the first page names a next page that the counter rule does not follow. A number, or a URL with
  /// the counter's parameter, is assumed to agree with the counter.
  mutating func recordFirstPage(_ claims: PageClaims, rule: NextRule) {
    guard case .counter(let parameter, _) = rule, Int(claims.nextText) == nil else { return }
    let query = Query(claims.nextText.drop { $0 != "?" }.dropFirst().utf8)
    if !query.items.contains(where: { $0.name == parameter.name }) { unfollowedNext = claims.next }
  }

  /// Returns a warning if the total has changed, because added or deleted rows shift other rows across page boundaries.
  func totalChangeWarning(_ content: PageContent, _ claims: PageClaims) -> String? {
    // A total that does not exceed the page's row count may count only that page, so it is ignored.
    guard let old = total, let new = claims.total, new != old, !content.isEmpty, new > content.rowCount ?? new else {
      return nil
    }
    return "the total changed from \(old) to \(new) during the listing, so rows may be missing or repeated"
  }

  /// Whether it is known that no page had rows.
  var hasNoRows: Bool { pages == 0 }

  /// Describes by how much the rows, without duplicates, fall short of the total. Nil if they do not, or if either
  /// number is unknown.
  private var missingRows: String? {
    guard let rows, let total, rows - repeats.rows < total else { return nil }
    return "it has \(rows - repeats.rows) of the \(total) rows that the server announced"
  }

  /// Describes a shortfall of distinct IDs compared with the total. Unlike comparing entire rows, comparing IDs also
  /// detects a row that changed before it was repeated.
  var missingIDs: String? {
    guard let rows, let total, repeats.ids > 0, rows - repeats.ids < total else { return nil }
    return "its \(rows) rows have only \(rows - repeats.ids) different ids"
  }

  /// Describes by how many rows or pages the listing falls short of the announced totals. Nil if no shortfall is known.
  var shortfall: String? {
    if let missingRows { return missingRows }
    // Missing pages do not matter if the row total was met, unless that total may count only the first page.
    guard let pages, let totalPages, pages < totalPages, rows == nil || rows != total || pages == 1 else { return nil }
    return "it has \(pages) of the \(totalPages) pages that the server announced"
  }
}

/// The JSON form in which one page's task passes the tally to the next.
extension ListingTally {
  init(json: JSONValue) {
    func count(_ name: String) -> Int? { json[name]?.int.flatMap { PageState.validCounts.contains($0) ? $0 : nil } }
    rows = count("rows")
    pages = count("pages")
    total = count("total")
    totalPages = count("total_pages")
    expectsMore = json["more"]?.bool
    hasGap = json["gap"]?.bool == true
    hasExplicitEnd = json["ended"]?.bool == true
    meetsTotal = json["met"]?.bool == true
    hasTotalHeader = json["total_header"]?.bool == true
    repeats = RecentIDs.Repeats(rows: count("repeats") ?? 0, ids: count("repeated_ids") ?? count("repeats") ?? 0)
    ids = RecentIDs(tally: json)
    hasAnonymousPage = json["anonymous"]?.bool == true
    unfollowedNext = json["unfollowed"]?.string
  }

  var json: JSONValue {
    .object {
      $0.member("rows", ifPresent: rows)
      $0.member("pages", ifPresent: pages)
      $0.member("total", ifPresent: total)
      $0.member("total_pages", ifPresent: totalPages)
      if let expectsMore { $0.member("more", expectsMore) }
      $0.member("gap", hasGap)
      $0.member("ended", hasExplicitEnd)
      $0.member("met", meetsTotal)
      $0.member("total_header", hasTotalHeader)
      $0.member("repeats", repeats.rows)
      $0.member("repeated_ids", repeats.ids)
      ids?.write(into: &$0)
      $0.member("anonymous", hasAnonymousPage)
      $0.member("unfollowed", ifPresent: unfollowedNext)
    }
  }
}
