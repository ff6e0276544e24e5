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

/// Returns the first value of each field for each item that the selector `each` matches.
private func rows(_ each: String, _ fields: [String], in text: String) throws -> [[String?]] {
  var trees = try trees(text)
  var work = Int.max
  let columns = try fields.map { ItemRows.Field(try ItemSelector($0), limit: 1) }
  var rows = try #require(trees.rows(try Selector(each), fields: columns, work: &work))
  return (0..<rows.count).map { row in
    fields.indices.map { field in
      rows.values(field: field, row: row, work: &work) { ($1 + [$0]).joined(separator: "+") }?.first
    }
  }
}

@Suite struct XMLTreeTests {
  @Test(arguments: [
    ("item > title", ["A & <b>", "B"]), ("link", ["http://h/?a=1&b=2&copy=3", "http://h/b"]),
    (#"DC\:creator"#, ["Zoë’s"]), ("item > pubDate", ["Monday"]), ("enclosure::attr(Url)", ["a.mp3", "b.mp3"]),
    ("enclosure", ["", ""]), ("item + item link::html", ["<link>http://h/b</link>"]),
    ("description", ["<p>One <b>cup</b></p>", "<p>Two <img src=b.png></p>"]),
    ("description::markdown", ["One **cup**", "Two ![](b.png)"]), ("author", []),
    // These selectors match only in the tree that the HTML parser builds.
    ("img::attr(src)", ["b.png"]), ("body channel > title", ["Tea"]), ("item + item::own-text", ["http://h/b"]),
  ])
  func selectorsMatchInAFeed(selector: String, expected: [String]) throws {
    var trees = try trees(feed)
    var work = Int.max
    #expect(trees.values(of: try Selector(selector), limit: .max, work: &work) { url, _ in url } == expected)
  }

  @Test func eachFieldOfAnItemUsesTheTreeInWhichItMatches() throws {
    let found = try rows("item", ["description img::attr(src)", "link", "author"], in: feed)
    #expect(found == [[nil, "http://h/?a=1&b=2&copy=3", nil], ["b.png", "http://h/b", nil]])
    #expect(try rows("img", ["::attr(src)"], in: feed) == [["b.png"]])
  }

  @Test func anEmptyElementDoesNotContainItsSiblings() throws {
    #expect(try rows("row", ["name"], in: "<rows><row/><row><name>a</name></row></rows>") == [[nil], ["a"]])
  }

  @Test func fieldsStayInTheirRowsIfTheXMLAndHTMLTreesDiffer() throws {
    let text = "<r><e><n>1</n><![CDATA[<p><b>x</b>]]><title/></e><e><n>2</n></e></r>"
    #expect(try rows("e", ["n", "b"], in: text) == [["1", "x"], ["2", nil]])
  }

  @Test(arguments: [("b", false), ("tbody", true)])
  func fieldThatMatchesOnlyInAnHTMLTreeWithDifferentItemsIsReportedAsLost(field: String, isLost: Bool) throws {
    let text = "<r><e><![CDATA[<p><b>x</b>]]></e><e><table><tr/></table><title/></e><e/></r>"
    var trees = try trees(text)
    var work = Int.max
    _ = trees.rows(try Selector("e"), fields: [ItemRows.Field(try ItemSelector(field), limit: 1)], work: &work)
    #expect(trees.hasLostField == isLost)
  }

  @Test func anItemWithoutAMatchIsSearchedAsHTML() throws {
    let items = [
      "<media:thumbnail url='a'/><d><![CDATA[<p><img src=no>]]></d>", "<d><![CDATA[<p><div>Open]]></d>",
      "<d><![CDATA[<p><img src=b></p>]]></d>", "<d><![CDATA[<img src=c>]]></d>", "<d>&lt;img src=text&gt;</d>",
    ]
    let text = "<rss>\(items.map { "<item>\($0)</item>" }.joined())</rss>"
    let found = try rows("item", [#"media\:thumbnail::attr(url), img::attr(src)"#], in: text)
    #expect(found == [["a"], [nil], ["b"], ["c"], [nil]])
  }

  @Test func emptyElementDoesNotEncloseItsSiblingsInAnItemWithCDATA() throws {
    let text = "<f><e><by><n>Ann</n></by></e><e><by/><with><n>Bob</n></with><d><![CDATA[<p>]]></d></e></f>"
    #expect(try rows("e", ["by n"], in: text) == [["Ann"], [nil]])
  }

  @Test func htmlInCDATAIsNotMistakenForAFeedElementOfTheSameName() throws {
    let html = "<![CDATA[<svg><title>Icon</title></svg><details><summary>More</summary></details><img src=a>]]>"
    let text =
      "<f><e><title>A</title><summary>B</summary></e><e><d>\(html)</d></e><e><summary>\(html)</summary></e></f>"
    let found = try rows("e", ["title", "summary::own-text", "summary img::attr(src)"], in: text)
    #expect(found.map { $0[0] } == ["A", nil, nil] && found[1][1] == nil && found[2][2] == "a")
  }

  @Test func xmlBaseOfAnEmptyElementDoesNotApplyToItsSiblings() throws {
    let text = "<f xml:base='f'><e><summary xml:base='no'/><d><![CDATA[<p><img src=a>]]></d></e></f>"
    #expect(try rows("e", ["img::url(src)"], in: text) == [["f+a"]])
  }

  @Test func urlsAreResolvedAgainstEnclosingXMLBases() throws {
    let text = """
      <feed xml:base="f"><entry xml:base="e"><link xml:base="l" href="1"/><id href="2"/>
      <summary xml:base="s">&lt;a href="3">a&lt;/a></summary><body><p xml:base="p"><a href="4">a</a></p></body>
      <content xml:base="c"><![CDATA[<p><img src=5>]]></content></entry>
      <entry><link href="6"/><content><![CDATA[<img src=7>]]></content></entry></feed>
      """
    let fields = ["link::url(href)", "id::url(href)", "summary::markdown", "body::markdown", "img::url(src)"]
    let found = try rows("entry", fields, in: text)
    #expect(
      found == [["f+e+l+1", "f+e+2", "[a](f+e+s+3)", "[a](f+e+p+4)", "f+e+c+5"], ["f+6", nil, nil, nil, "f+7"]])
  }

  @Test func xmlBaseIsIgnoredInHTML() throws {
    var trees = PageTrees(html: HTMLDocument(Array("<p xml:base=b><a href=1>".utf8)))
    var work = Int.max
    #expect(trees.values(of: try Selector("a::url(href)"), limit: 1, work: &work) { $1.joined() + $0 } == ["1"])
  }

  @Test(arguments: [
    "<!DOCTYPE a>", #"<!DOCTYPE a PUBLIC "-//A>//EN" 'file:///a.dtd'>"#,
    #"<!DOCTYPE a [<!-- it's > --><?p "> ?><!ENTITY e "]><b>'"><!ENTITY f SYSTEM "file:///f"> %g; ]>"#,
  ])
  func doctypeIsSkippedAndItsEntitiesAreNotExpanded(doctype: String) throws {
    #expect(try rows("a", ["link"], in: doctype + "<a><link>&e;&f;&amp;</link></a>") == [["&e;&f;&"]])
  }

  @Test(arguments: [
    ("<![CDATA[It&#8217;s]]>", "It’s"), ("&lt;img src=a&gt; Hi", "![](a) Hi"), ("List&lt;T&gt;", #"List\<T>"#),
  ])
  func embeddedHTMLIsConvertedToMarkdown(text: String, expected: String) throws {
    #expect(try rows("a", ["::markdown"], in: "<a>\(text)</a>") == [[expected]])
  }

  @Test(arguments: [
    "<!DOCTYPE a [<a/>", "<a><!DOCTYPE a></a>", "<a><b></a>", "<a>", "<a b=c/>", "<a b/>", "<a b c='d'/>", "<a ='b'/>",
    "",
  ])
  func malformedXMLIsRejected(text: String) {
    #expect(throws: XMLError.self) { try HTMLDocument(xml: Array(text.utf8)) }
  }

  @Test func xhtmlIsLeftToTheHTMLParser() throws {
    #expect(try HTMLDocument(xml: Array("<!DOCTYPE html><html><body/></html>".utf8)) == nil)
  }

  @Test(arguments: [
    ("<rss>", true, true), ("\u{FEFF}\n<?xml?><!-- <a> --><!DOCTYPE feed [<!ENTITY a 'b'>]><feed>", true, true),
    ("<rdf:RDF xmlns:rdf='r'>", true, true), ("<?xml version='1.0'?><rows>", true, false), ("<rows>", false, false),
    ("<!DOCTYPE html><html><rss>", false, false), ("Use <rss>.", false, false), ("<feedback>", false, false),
  ])
  func prologAndMediaTypeDetermineTheParser(start: String, underOtherTypes: Bool, underHTML: Bool) {
    func verdicts(_ types: String?...) -> Set<Bool> {
      Set(types.map { PageTrees.isXML(Array(start.utf8), mediaType: $0) })
    }
    #expect(verdicts("text/xml", "application/atom+xml") == [true])
    #expect(verdicts("text/plain", "application/octet-stream", nil) == [underOtherTypes])
    #expect(verdicts("text/html", "application/xhtml+xml") == [underHTML])
  }
}
