import Crawl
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
}
