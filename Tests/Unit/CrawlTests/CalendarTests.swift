import Crawl
import JSON
import Pattern
import Testing

/// A `ModelCrawl` runs in the year 2026. These tests represent a month as the number of months since the year 0.
struct CalendarTests {
  private var crawl = ModelCrawl()

  private static func numbers(in path: String) -> [Int] { path.split { !$0.isNumber }.compactMap { Int($0) } }
  private static func month(of path: String) -> Int { numbers(in: path)[0] * 12 + numbers(in: path)[1] - 1 }
  private static func date(_ month: Int) -> String { "\(month / 12)/\(month % 12 + 1)" }

  private var years: ClosedRange<Int> {
    let all = crawl.paths.compactMap { Self.numbers(in: $0).first }
    return (all.min() ?? 0)...(all.max() ?? 0)
  }

  @Test(arguments: ["/c/Y/M", "/c?month=Y-M", "/c?m=M&year=Y", "/c/YM01"], [CrawlRevision.first, .second])
  mutating func aCalendarEndsInBothDirections(form: String, revision: CrawlRevision) throws {
    func path(_ month: Int) -> String {
      form.replacing("Y", with: "\(month / 12)").replacing("M", with: "\(101 + month % 12)".dropFirst())
    }
    let months = Dictionary(uniqueKeysWithValues: (1980 * 12..<2040 * 12).map { (path($0), $0) })
    crawl.revision = revision
    try crawl.run(from: path(2026 * 12)) { .links([-1, 1].map { [month = months[$0] ?? 0] in path(month + $0) }) }
    #expect(crawl.paths.count == (2031 - 1989) * 12 && crawl.skipped == [.calendar: 2])
    // Nodes from earlier releases reject a longer `CrawlStep` list, so the first revision must stay within 8 elements.
    #expect(revision == .second || crawl.tasks.allSatisfy { $0["args"]?["crawl"]?.elements?.count ?? 9 <= 8 })
  }

  @Test mutating func aCalendarWithSeveralViewsEnds() throws {
    try crawl.run(from: "/events/month/2026/1") { path in
      guard path.hasPrefix("/events/"), case let month = Self.month(of: path) else { return .links([]) }
      guard path.hasPrefix("/events/day/") else {
        let months = [-1, 1].map { "/events/month/\(Self.date(month + $0))" }
        return .links(months + (1...7).map { "/events/day/\(Self.date(month))/\($0)" } + ["/print"])
      }
      let days = [-1, 1].map { month * 7 + Self.numbers(in: path)[2] - 1 + $0 }
      return .links(
        days.map { "/events/day/\(Self.date($0 / 7))/\($0 % 7 + 1)" } + ["/events/month/\(Self.date(month))"])
    }
    #expect((1980...1990).contains(years.lowerBound) && (2031...2041).contains(years.upperBound))
  }

  @Test(arguments: [("/login?next=%2Fc%2FD", 1990), ("/ical/D.ics", 1990), ("/add?date=D", 1805)])
  mutating func aCalendarWithADatedLinkOnEachPageEnds(link: String, firstYear: Int) throws {
    try crawl.run(from: "/c/2026/1") { path in
      guard path.hasPrefix("/c/"), case let month = Self.month(of: path) else { return .links([]) }
      return .links([-1, 1].map { "/c/\(Self.date(month + $0))" } + [link.replacing("D", with: Self.date(month))])
    }
    let months = crawl.paths.filter { $0.hasPrefix("/c/") }.map(Self.month)
    #expect(months.min() == firstYear * 12 && months.max() ?? 0 < 2033 * 12 && crawl.skipped == [.calendar: 2])
  }

  @Test mutating func aCalendarWithRandomLinksEnds() throws {
    try crawl.run(from: "/c/2026/1") { path in
      guard path.hasPrefix("/c/"), case let month = Self.month(of: path) else { return .links([]) }
      return .links(
        [-1, 1].map { "/c/\(Self.date(month + $0))" } + ["/post/" + String(repeating: "x", count: month % 11)])
    }
    #expect(years == 1805...2051 && crawl.skipped == [.calendar: 2])
  }

  @Test mutating func aGridOfDaysWithArticlesIsAnArchive() throws {
    try crawl.run(from: "/paper/2000/1") { path in
      guard path.hasPrefix("/paper/"), case let month = Self.month(of: path) else { return .links([]) }
      guard Self.numbers(in: path).count == 2 else { return .links(month >= 1970 * 12 ? ["/story/\(month)"] : []) }
      return .links((1...7).map { "\(path)/\($0)" } + ["/paper/\(Self.date(month - 1))"])
    }
    #expect(crawl.paths.contains("/story/\(1970 * 12)") && years.lowerBound > 1955 && crawl.skipped == [.calendar: 1])
  }

  @Test(arguments: ["/article/N", "/archive/D/story", "/issue/D", "/archive/D/15"], [1, 30])
  mutating func anArchiveGoesAsFarBackAsItsArticles(article: String, monthsApart: Int) throws {
    try crawl.run(from: "/archive/2020/1") { path in
      guard path.hasPrefix("/archive/"), path.count(where: { $0 == "/" }) == 3 else { return .links([]) }
      let month = Self.month(of: path)
      let own = article.replacing("N", with: "\(month)").replacing("D", with: Self.date(month))
      return .links((month % monthsApart == 0 ? [own] : []) + ["/archive/\(Self.date(max(month - 1, 1900 * 12)))"])
    }
    #expect(crawl.paths.contains("/archive/1900/1") && crawl.skipped.isEmpty)
  }

  @Test mutating func anArchiveThatLinksToEmptyMonthsEndsAfterItsArticles() throws {
    try crawl.run(from: "/archive/1960/1") { path in
      guard path.hasPrefix("/archive/"), case let month = Self.month(of: path) else { return .links([]) }
      return .links((month >= 1950 * 12 ? ["/article/\(month)"] : []) + ["/archive/\(Self.date(month - 1))"])
    }
    #expect(years.lowerBound == 1944 && crawl.skipped == [.calendar: 1])
  }

  @Test mutating func anOldArchiveIsNotACalendar() throws {
    try crawl.run { $0 == "/" ? .links(["/1950/1/a"]) : .links(["/\(min(Self.numbers(in: $0)[0] + 1, 2026))/1/a"]) }
    #expect(crawl.paths.count == 78 && crawl.skipped.isEmpty)
  }

  @Test mutating func idsThatLookLikeDatesAreNotACalendar() throws {
    let ids = [20_100_101, 20_150_101, 19_050_312, 20_750_101, 21_001_130, 18_120_101, 21_991_231, 18_010_101]
    try crawl.run(from: "/category/20100101") { path in
      let next = path.hasPrefix("/category/") ? 0 : (ids.firstIndex(of: Self.numbers(in: path)[0]) ?? 0) + 1
      return .links(["/category/20100101"] + ids[next...].prefix(1).map { "/product/\($0)" })
    }
    #expect(crawl.paths.count == 1 + ids.count && crawl.skipped.isEmpty)
  }

  @Test mutating func anIncludePatternOverridesTheCalendarLimit() throws {
    crawl.options.include = [try Pattern("/weather/19[5-9]")]
    try crawl.run(from: "/weather/2000/1") { .links(["/weather/\(Self.date(Self.month(of: $0) - 1))"]) }
    #expect(years == 1950...2000 && crawl.skipped == [.calendar: 1])
  }
}
