import Crawl
import HTML
import JSON
import Messages
import Testing

@Suite struct LocaleChoiceTests {
  private func isChoice(_ path: String, _ cookie: String) throws -> Bool {
    let url = try #require(CrawlURL("http://h" + path))
    let pair = Array(cookie.utf8).split(separator: UInt8(ascii: "="), omittingEmptySubsequences: false)
    return LocaleChoice.isMade(by: url, name: pair[0], value: pair[1])
  }

  @Test(arguments: [
    ("/?lang=fr", "lang=fr"), ("/?a=1&l=fr", "pref=fr"), ("/fr/about", "x=fr"), ("/set/pt-br/", "x=pt_BR"),
    ("/currency/EUR", "x=EUR"), ("/?c=jpy", "x=JPY"), ("/?ship=US", "x=\"US\""), ("/zh-Hans-CN", "x=zh-Hans-CN"),
    ("/?x=es-419", "x=es-419"), ("/?hl=ja", "x=ja"), ("/no/", "django_language=no"), ("/language/deu", "x=deu"),
  ])
  func choices(path: String, cookie: String) throws { #expect(try isChoice(path, cookie)) }

  @Test(arguments: [
    ("/consent?accept=yes", "consent=yes"), ("/consent/all", "consent=all"), ("/?tracking=no", "tracking=no"),
    ("/?zustimmung=ja", "zustimmung=ja"), ("/consent?v=ok&lang=en", "consent=ok"), ("/?x=no-ads", "x=no-ads"),
    ("/?language_chosen=yes", "language_chosen=yes"), ("/about", "lang=fr"), ("/france?fr=1", "lang=fr"),
    ("/shop/tea", "category=tea"), ("/?sid=a1", "sid=a1"), ("/?lang=", "lang="), ("/?lang=-", "lang=-"),
  ])
  func otherCookies(path: String, cookie: String) throws { #expect(try !isChoice(path, cookie)) }

  /// Returns the link filter for a page that has set the locale cookies ("choices") `store=ca` and `lang=fr`.
  private func filter() throws -> LinkFilter {
    let crawl = ModelCrawl()
    let plan = CrawlPlan(
      id: 1, options: crawl.options, sites: crawl.sites, requestLimit: CrawlPlan.RequestLimit(), year: 2026,
      revision: .second)
    let url = try #require(CrawlURL(ModelCrawl.origin + "/stores/ca?lang=fr"))
    let step = CrawlStep(json: try JSONValue.parse(#"[2,"page",1,1]"#))
    var filter = LinkFilter(plan, at: url, step: step, masks: [], steps: .max)
    filter.choices = try #require(ChoiceMark(meta: .object { $0.member("choice", "store=ca; lang=fr") })).choices
    return filter
  }

  /// Returns the children's distinct `meta.choice` values ("marks"), which hold the locale cookies that they inherit.
  private func marks(of children: CrawlChildren) -> Set<String?> {
    Set(children.tasks.map { $0.json["meta"]?["choice"]?.string })
  }

  @Test(arguments: [
    ("/b", "store=ca; lang=fr"), ("?lang=fr#top", "store=ca; lang=fr"), ("//b.example/ca/fr", "store=ca; lang=fr"),
    ("/stores/us?lang=en", "store=ca; lang=fr"), ("/b?l=FR", "store=ca"), ("/ca/b", "lang=fr"), ("/ca/fr/", nil),
  ])
  func childrenWaitAndInheritTheChoicesThatNoOtherLinkedPageNames(link: String, mark: String?) throws {
    let page = PageLinks(Array("<a href=/a><a href='\(link)'>".utf8))
    var first = try filter()
    first.follow(page, isNofollow: false) { _ in false }
    let plain = first.children.tasks[0].once
    for areOthersTaken in [false, true] {
      var filter = try filter()
      filter.follow(page, isNofollow: false) { areOthersTaken && $0 != plain }
      #expect(marks(of: filter.children) == [mark] && filter.children.mustWait == (mark != nil))
    }
  }

  @Test(arguments: [("/home", "store=ca; lang=fr"), ("/fr/ca/home", nil)])
  func aRedirectTargetWaitsAndInheritsTheChoicesThatItsURLDoesNotName(path: String, mark: String?) throws {
    var filter = try filter()
    filter.redirect(to: try #require(CrawlURL(ModelCrawl.origin + path)))
    #expect(marks(of: filter.children) == [mark] && filter.children.mustWait == (mark != nil))
  }

  @Test(arguments: [("/shop", "a=fr; b=ca"), ("/shop/tea", "a=fr; b=ca"), ("/shops", "b=ca"), ("/", "b=ca")])
  func aChoiceKeepsItsPath(path: String, header: String) throws {
    let text = "a=fr; $Path=/shop; b=ca"
    let mark = try #require(ChoiceMark(text: text))
    let url = try #require(CrawlURL("http://h" + path))
    #expect(mark.text == text && ChoiceMark(mark.choices.filter { $0.applies(to: url) })?.header == header)
  }

  @Test(arguments: ["", "A", "=fr", "size=large", "lang=fr; x", "a\r\nHost: b=fr", "lang=fr\n"])
  func userSuppliedMetaIsNotAChoiceMark(text: String) {
    #expect(ChoiceMark(meta: .object { $0.member("choice", text) }) == nil)
  }
}
