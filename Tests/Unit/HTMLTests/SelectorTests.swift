import HTML
import Testing

private func select(_ selector: String, _ page: String, limit: Int = .max) throws -> [String]? {
  var work = 1_000_000
  return try Selector(selector).values(in: HTMLDocument(Array(page.utf8)), limit: limit, work: &work)
}

/// Splits each line of `table` into the text before and after ` => `.
private func rows(_ table: String) -> [(String, String)] {
  table.split(separator: "\n").map { line in
    let sides = line.split(separator: " =>", omittingEmptySubsequences: false)
    return (String(sides[0]), String(sides[1].dropFirst()))
  }
}

@Suite struct SelectorTests {
  private let page = """
    <!doctype html><html id=root lang=en-GB><div id=d class="box  wide">
    <h1 id=h title="a b">Tea</h1><!-- note -->
    <p id=p1 class="md:flex 1st"><a id=a1 href="/x.pdf" rel=NEXT>x</a><p id=p2 lang=de><b id=b>y</b>
    <p id=p3><!-- nothing --></p></div>
    <ul id=u><li id=l1><li id=l2 class=on><li id=l3><ul id=v><li id=l4></ul></ul>
    <table id=t><tr><td id=c1>1<td id=c2>2</table>
    <fieldset id=f disabled><legend><input id=i1 type=radio checked></legend><input id=i2 checked></fieldset>
    <select id=s><option id=o1 selected><option id=o2 disabled></select><template id=m><p id=hidden></template>
    """

  @Test func selectorsMatchInDocumentOrder() throws {
    let table = #"""
      P => p1 p2 p3
      #l2, #h, h1 => h l2
      .box.wide => d
      .bo, .BOX, nosuch, [nosuch], a:hover =>
      .md\:flex.\31 st => p1
      div b => b
      div > b =>
      div/**/>*>b => b
      h1 + p => p1
      h1 ~ p => p1 p2 p3
      ul ul li => l4
      #u > li li => l4
      table > tbody > tr > td + td => c2
      [title] => h
      [ title = 'a b' ][title~=b] => h
      [title~="a b"], [title^=""], [title$=""], [title*=""], [title="A B"] =>
      [title="A B" i] => h
      [href^="/"][href$=".pdf"][href*="x."][rel=next] => a1
      [rel=next s], [lang|=e] =>
      [lang|=en], [lang|=de] => root p2
      :root => root
      div :empty => p3
      li:first-child => l1 l4
      li:last-child => l3 l4
      li:only-child => l4
      div > :first-of-type => h p1
      div > :last-of-type => h p3
      div > :only-of-type => h
      div > :nth-child(2) => p1
      div > :nth-child(odd) => h p2
      div > :nth-child( 2N - 2 ) => p1 p3
      div > :nth-child(-n+2) => h p1
      div > :nth-child(n+3) => p2 p3
      div > :nth-child(0), div > :nth-child(99999999999999999999999) =>
      div > :nth-last-child(even) => h p2
      p:nth-of-type(2) => p2
      p:nth-last-of-type(3) => p1
      div > :not(h1, #p1 + p) => p1 p3
      :is(h1, ul) > :where(.on, #l4) => l2 l4
      p:has(a, b) => p1 p2
      div:has(> b) =>
      :has(> p > b) => d
      li:has(+ .on) => l1
      li:has(~ li ul) => l1 l2
      ul:has(li li) => u
      ul:not(:has(ul)) => v
      :has(#l4) => root u l3 v
      template:has(p), template p =>
      div :lang(en) => h p1 a1 p3
      :lang(DE) => p2 b
      :link => a1
      :checked => i1 o1
      :disabled => f i2 o2
      :enabled => i1 s o1
      """#
    for (selector, ids) in rows(table) {
      let found = try select(":is(\(selector))::attr(id)", page)
      #expect(found?.joined(separator: " ") == ids, "\(selector)")
    }
  }

  @Test func textPseudoElementReturnsVisibleText() throws {
    let page =
      "<h1>\n Green <b>t</b>ea&amp;<script>a  b</script><br>milk </h1><div><p>1</p>2<p>3</div><pre> x\n  y</pre><i>"
    for selector in ["h1", "h1::text", "h1 ::text"] { #expect(try select(selector, page) == ["Green tea& milk"]) }
    #expect(try select("script, div, pre, i", page) == ["a  b", "1 2 3", " x\n  y", ""])
  }

  @Test func eachSelectorOfAListHasItsOwnOutput() throws {
    let page = "<a>1</a><a href=/b title=B>2</a><a href=/c>3</a>"
    #expect(try select("a::attr(href)", page, limit: 1) == ["/b"])
    #expect(try select("a::attr(HREF), [title]::text, body ::attr('title')", page) == ["/b", "2", "B", "/c"])
  }

  @Test func errorMessagesGiveThePositionAndAFix() {
    let table = """
       => 1: expected a selector such as
      a, => 3: expected a selector such as
      a > > b => 5: expected a selector such as
      é) => 2: expected ',' or the end, found ')'
      //a => 1: XPath is not supported; write CSS
      a:text => 2: unsupported pseudo-class :text; write ::text
      a::before => 2: unknown pseudo-element; use ::text or ::attr(name)
      a::json(name) => 9: expected a JSON pointer
      a::text b => 9: expected ',' or the end
      :not(a::text) => 7: a pseudo-element cannot be in parentheses
      a[href=/x] => 8: expected a value in quotes
      a[href="x] => 8: unterminated string
      a[href!=x] => 7: expected ']' or one of
      li:nth-child(2n+) => 14: expected a position such as
      :is(a => 6: expected ')', found the end
      """
    for (selector, message) in rows(table) {
      let error = #expect(throws: SelectorError.self) { try Selector(selector) }
      #expect(error?.message.hasPrefix("at character \(message)") == true, "\(selector)")
    }
  }

  @Test(arguments: [(":not(", 17, "levels"), ("a ", 257, "parts"), ("a", 4_097, "bytes")])
  func selectorOverADepthOrSizeLimitIsRejected(piece: String, count: Int, limit: String) {
    let error = #expect(throws: SelectorError.self) { try Selector(String(repeating: piece, count: count)) }
    #expect(error?.message.contains(limit) == true)
  }

  @Test(arguments: ["<span>", "<span></span>"])
  func workIsLinearInDeepAndWidePages(piece: String) throws {
    let count = 10_000
    let document = HTMLDocument(Array(String(repeating: piece, count: count).utf8))
    let selectors = "p span span,p ~ span ~ span,:has(span p),:has(~ p),:has(> p) > *,:nth-last-of-type(0),:lang(en)"
    for selector in selectors.split(separator: ",") {
      var work = 30 * count
      #expect(try Selector(String(selector)).values(in: document, limit: .max, work: &work) == [], "\(selector)")
    }
  }

  @Test(arguments: ["a::attr(href)", "a[href]", "a:lang(en)"])
  func attributeLookupsInClonedElementsExhaustTheWorkBudget(selector: String) throws {
    let attributes = (0..<4_000).map { "a\($0)" }.joined(separator: " ")
    let page = "<i href lang><p><a \(attributes)>" + String(repeating: "<p>x", count: 2_000)
    #expect(try select(selector, page) == nil)
  }

  @Test func exhaustedWorkNeverGivesAPartialResult() throws {
    let document = HTMLDocument(Array(page.utf8))
    let selector = try Selector("div :not(:has(b)):nth-child(n)")
    var left = 10_000
    #expect(selector.values(in: document, limit: .max, work: &left) == ["Tea", "x", "x", "y", ""])
    for var work in 0..<10_000 - left { #expect(selector.values(in: document, limit: .max, work: &work) == nil) }
  }
}
