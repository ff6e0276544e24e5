import HTML
import Testing
import XML

private let feed = """
  <?xml version="1.0"?><rss xmlns:dc="d"><channel><title>Tea</title>
  <item><title><![CDATA[A & <b>]]></title><link>http://h/?a=1&amp;b=2&copy=3</link>
    <dc:Creator>Zo&euml;&#146;s</dc:Creator>
    <enclosure URL="a.mp3" url="again"/><pubDate>Monday</pubDate>
    <description><![CDATA[<p>One <b>cup</b></p>]]></description></item>
  <item><title>B</title><link>http://h/b</link><enclosure url='b.mp3'/>
    <description><![CDATA[<p>Two <img src=b.png></p>]]></description></item>
  </channel></rss>
  """

private func trees(_ text: String) throws -> PageTrees {
  PageTrees(xml: try #require(try HTMLDocument(xml: Array(text.utf8))), source: Array(text.utf8))
}

/// For each item, the first value of each field.
private func rows(_ each: String, _ fields: [String], in text: String) throws -> [[String?]] {
  var (trees, work) = (try trees(text), Int.max)
  let selectors = try fields.map(ItemSelector.init)
  let found = try #require(trees.items(try Selector(each), for: selectors, work: &work))
  var searches = zip(selectors, found).map { ItemSearch($0, in: $1, limit: 1) }
  return found[0].elements.indices.map { item in
    searches.indices.map { searches[$0].values(of: found[$0].elements[item], work: &work)?.first }
  }
}

@Suite struct XMLTreeTests {
  @Test(arguments: [
    ("item > title", ["A & <b>", "B"]), ("link", ["http://h/?a=1&b=2&copy=3", "http://h/b"]),
    (#"DC\:creator"#, ["Zoë’s"]), ("item > pubDate", ["Monday"]), ("enclosure::attr(Url)", ["a.mp3", "b.mp3"]),
    ("enclosure", ["", ""]), ("item + item link::html", ["<link>http://h/b</link>"]),
    ("description", ["<p>One <b>cup</b></p>", "<p>Two <img src=b.png></p>"]),
    ("description::markdown", ["One **cup**", "Two ![](b.png)"]), ("author", []),
    // These match only in the tree of the HTML parser.
    ("img::attr(src)", ["b.png"]), ("body channel > title", ["Tea"]), ("item + item::own-text", ["http://h/b"]),
  ])
  func selectors(selector: String, expected: [String]) throws {
    var (trees, work) = (try trees(feed), Int.max)
    #expect(trees.values(of: try Selector(selector), limit: .max, work: &work) { $0 } == expected)
  }

  @Test func eachFieldOfAnItemUsesTheTreeInWhichItMatches() throws {
    let found = try rows("item", ["description img::attr(src)", "link", "author"], in: feed)
    #expect(found == [[nil, "http://h/?a=1&b=2&copy=3", nil], ["b.png", "http://h/b", nil]])
    #expect(try rows("img", ["::attr(src)"], in: feed) == [["b.png"]])
  }

  @Test func anEmptyElementDoesNotContainItsSiblings() throws {
    #expect(try rows("row", ["name"], in: "<rows><row/><row><name>a</name></row></rows>") == [[nil], ["a"]])
  }

  @Test func itemsOfDifferentTreesAreNotMixed() throws {
    let text = "<r><e><n>1</n><![CDATA[<p><b>x</b>]]><title/></e><e><n>2</n></e></r>"
    #expect(try rows("e", ["n", "b"], in: text) == [["1", nil], ["2", nil]])
    var (trees, work) = (try trees(text), Int.max)
    _ = trees.items(try Selector("e"), for: [try ItemSelector("b")], work: &work)
    #expect(trees.hasLostField)
  }

  @Test(arguments: [
    ("<![CDATA[It&#8217;s]]>", "It’s"), ("&lt;img src=a&gt; Hi", "![](a) Hi"), ("List&lt;T&gt;", #"List\<T>"#),
  ])
  func htmlInATextBecomesMarkdown(text: String, expected: String) throws {
    #expect(try rows("a", ["::markdown"], in: "<a>\(text)</a>") == [[expected]])
  }

  @Test(arguments: ["<!DOCTYPE a><a/>", "<a><b></a>", "<a>", "<a b=c/>", "<a b/>", "<a b c='d'/>", "<a ='b'/>", ""])
  func whatIsNotXMLIsRefused(text: String) {
    #expect(throws: XMLError.self) { try HTMLDocument(xml: Array(text.utf8)) }
  }

  @Test func xhtmlIsLeftToTheHTMLParser() throws {
    #expect(try HTMLDocument(xml: Array("<html><body/></html>".utf8)) == nil)
    let types = ["text/xml", "application/atom+xml", "application/xhtml+xml", "text/html"]
    #expect(types.map(PageTrees.isXML) == [true, true, false, false])
  }
}
