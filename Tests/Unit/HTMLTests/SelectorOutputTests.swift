import Clockwork
import HTML
import Testing

private func select(_ selector: String, _ page: String) throws -> [String] {
  var work = Int.max
  let document = HTMLDocument(Array(page.utf8))
  return try #require(try Selector(selector).values(in: document, limit: .max, work: &work) { url, _ in "<\(url)>" })
}

@Suite struct SelectorOutputTests {
  @Test func ownTextOmitsChildElements() throws {
    #expect(try select("p::own-text", "<p> Price: <b>5</b>\n EUR<br>net<script>x</script>!") == ["Price: EUR net!"])
  }

  @Test(arguments: [
    #"<div class="a &quot;b&quot;" hidden="">1 &lt; 2 &amp;&nbsp;à<br><!-- c --><img src="x"><b></b></div>"#,
    "<div><script>a < b && c</script><template><p>x</p></template><textarea>&lt;</textarea></div>",
    "<div><svg><style>&lt;img&gt;</style><link></link><foreignobject><style>a>b</style></foreignobject></svg></div>",
  ])
  func htmlPseudoElementReturnsOuterHTML(markup: String) throws {
    #expect(try select("div::html", "<p>before</p>\(markup)after") == [markup])
  }

  @Test(arguments: [
    ("script::json(/a/0)", [#"{"b":"x  y"}"#]), ("script::json(/n)", ["1.50", "null"]),
    ("script::json( '/c)~1' )", ["true"]), ("script::json(/none)", []), ("p::json()", [#"["a  b"]"#]),
    ("p::json(/), h1", [#"["a  b"]"#, #""\"Tea\"""#]), ("script::json(/line)", [#""a b""#]),
  ])
  func jsonPseudoElementReturnsTheValueAtThePointer(selector: String, expected: [String]) throws {
    let page = """
      <script>var a = {"n":0}</script><script>{"n": 1.50, "c)/": true}</script>
      <script> {"a": [ {"b":\n "x  y"} ], "n": null, "line": "a\nb"} </script><p>[&quot;a  b"]</p><h1>"Tea"</h1>
      """
    #expect(try select(selector, page) == expected)
  }

  @Test(arguments: [
    ("a ::attr(href)", ["1", "2"]), ("a ::url(href), img ::attr(src)", ["<1>", "i", "<2>"]),
    ("div ::attr(id)", ["inner"]), ("a > ::attr(href)", []),
  ])
  func spaceBeforeAttrFallsBackToTheElementIfNoDescendantMatches(selector: String, expected: [String]) throws {
    let page = "<div id=outer><a href=1><img src=i id=inner></a></div><div id=empty></div><a href=2></a>"
    #expect(try select(selector, page) == expected)
  }

  @Test func spaceBeforeAttrAlsoFallsBackForLinksAndItems() throws {
    let document = HTMLDocument(Array("<li id=a><a href=1 id=b></a><li id=c><a href=2></a>".utf8))
    var work = Int.max
    #expect(try Selector("a ::attr(href)").links(in: document, work: &work)?.map(\.href) == ["1", "2"])
    let items = try #require(try Selector("li").items(in: document, work: &work))
    var search = ItemSearch(try ItemSelector(":scope ::attr(id)"), in: items, limit: .max)
    #expect(items.elements.map { search.values(of: $0, work: &work) } == [["b"], ["c"]])
  }

  @Test func urlPseudoElementResolvesURLsButAttrDoesNot() throws {
    #expect(try select("a::url(HREF), a::attr(href)", "<a>1</a><a href=x>2</a>") == ["<x>", "x"])
    #expect(try Selector("a::url(href)").looksAhead)
    #expect(HTMLDocument(Array("<base target=a><p><base href=/b><base href=/c>".utf8)).baseReference == "/b")
  }

  @Test(arguments: [
    (#"p:contains("Next page")"#, "1"), ("p:contains( Next  page )", "1"), ("p:contains(next)", ""),
    ("p:contains(é)", "2"), ("p:contains(price)", ""), ("script:contains(price)", "s"), ("p:contains('')", "1 2"),
    ("p:not(:contains(Next))", "2"), ("p:contains(Next) + p", "2"), (":contains('page café')", "d"),
    ("p:contains('page ')", ""),
  ])
  func containsReadsTheVisibleText(selector: String, ids: String) throws {
    let page = "<div id=d><p id=1>Next\n&nbsp;<b>pa</b>ge <p id=2>café<script id=s>price</script></div>"
    #expect(try select(selector + "::attr(id)", page).joined(separator: " ") == ids)
  }

  @Test(arguments: 0..<200 as Range<UInt64>)
  func containsAgreesWithExtractedTextOnRandomPages(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let pieces = ["a", "b", "a", " ", "\n", "<div>", "</div>", "<i>", "</i>", "<br>", "<style>ab</style>", "<!--a-->"]
    let page = (0..<40).compactMap { _ in pieces.randomElement(using: &random) }.joined()
    let phrase = ["ab", "a b", "aa", "b ", " a"][Int(seed % 5)]
    #expect(try select(":contains('\(phrase)')", page) == select("*", page).filter { $0.contains(phrase) })
  }

  @Test(arguments: [
    ("a.next", "/2"), ("nav", "/1 /2 /f"), ("nav, nav a", "/1 /2 /f"), ("link[rel=next]", "/n"), ("p", ""),
    ("button::attr(data-url)", "/more"), ("a:contains(Out)", "!/out"), ("template", ""),
  ])
  func linksComeFromMatchingElementsAndTheirDescendants(selector: String, expected: String) throws {
    let page = """
      <link rel=next href=/n><nav><a href=" /1 ">1</a><a class=next href=/2></a><iframe src=/f></iframe></nav><p></p>
      <template><a href=/t></a></template><button data-url=/more></button><a rel="x NOFOLLOW" href=/out>Out</a>
      """
    var work = Int.max
    let links = try Selector(selector).links(in: HTMLDocument(Array(page.utf8)), work: &work)
    #expect(links?.map { ($0.isNofollow ? "!" : "") + $0.href }.joined(separator: " ") == expected)
  }
}
