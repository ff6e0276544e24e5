import HTML
import Testing

private let sentence =
  "Tea needs water that has only just boiled, a warm pot, good leaves and then some minutes of patience."
private let text = String(repeating: "<p>\(sentence)</p>", count: 20)
private let links = "<a href=a>Extra one</a> <a href=b>Extra two</a>"

private func content(_ page: String) throws -> String {
  var work = Int.max
  let content = MainContent(of: HTMLDocument(Array(page.utf8)), work: &work)
  let markdown = content?.markdown(work: &work) { url, _ in url }
  return try #require(markdown)
}

@Suite struct MainContentTests {
  @Test(arguments: [
    "<nav>Extra</nav>TEXT<aside>Extra</aside><footer>Extra</footer>",
    "<div role=banner>Extra</div>TEXT<button>Extra</button><div hidden>Extra</div><p style='display: none'>Extra",
    "<p>Extra \(sentence)</p><main>TEXT</main>",
    "<p>Extra \(sentence)</p><article>TEXT</article><article>Extra \(sentence)</article>",
    "TEXT<div id=comments><p>Extra \(sentence)</div><div class='x shareButtons'>Extra</div><form>Extra<input></form>",
    "<div class=has-sidebar>TEXT<div class=sidebar>Extra \(sentence)</div></div>",
    "<div><h3>Extra</h3>\(links) \(links)</div><div>TEXT</div>",
    "<table><tr><td>TEXT<td class=right><p>Extra \(sentence)</table>",
    "<title>Tea - Extra</title><header><h1>Extra</h1></header><main>TEXT</main>",
    "<main hidden>Extra TEXT</main><main>TEXT</main>",
    "<div id=app></div><noscript>TEXT</noscript>",
  ])
  func boilerplateIsRemoved(page: String) throws {
    #expect(try content(page.replacing("TEXT", with: text)) == content(text))
  }

  @Test(arguments: [
    "<div class=entry-meta><h1>Kept</h1></div><article>TEXT</article>",
    "<div class=titlepage><h2>Kept</h2></div><div class=body>TEXT</div>",
    "<div class=section>TEXT</div><div class=section><h2>Kept</h2></div>",
    "TEXT<div class=section id=cookie-objects>Kept</div>",
    "TEXT<ul><li><a href=a>Kept</a><li><a href=b>too</a></ul>",
    "TEXT<div class=code-toolbar><pre><span class=comments>Kept</span></pre></div>",
    "TEXT<aside class='admonition note'>Kept</aside>", "TEXT<div role=tabpanel hidden>Kept</div>",
    "TEXT<h2><button>Kept</button></h2>", "TEXT<p>Written by <a class=author href=a>Kept</a>.",
    "TEXT<table><tr><th>a<th>b<tr><td class=date>Kept<td>\(links)</table>",
    "<title>Kept - Shop</title><header><h1>Kept</h1></header><main>TEXT</main>",
    "<div class=s><h2>A</h2>TEXT</div><div class=s><h2>See</h2><a href=a>Kept</a>, <a href=b>COMMIT</a></div>",
    "TEXT<p>[ab89] <span><span class=author>Kept</span></span>",
    "<article>TEXT</article><pre>Kept</pre>", "<article>TEXT TEXT</article><article>Kept TEXT</article>",
    "<div>f(<a href=a>KeptTypeName</a>, <a href=b>OtherTypeName</a>)</div><div>TEXT</div>",
    "TEXT<p>Click <button>Kept</button> now.", "TEXT<h3><button class=accordion-button>Kept</button></h3>",
    "TEXT<table><tr><th><button>Kept</button><th>b</table>", "TEXT<div class=faq-answer hidden>Kept</div>",
    "TEXT<article class='post category-news'>Kept</article>", "TEXT<div id=date-functions><h2>Kept</h2></div>",
    "TEXT<form>Kept <input type=number></form>", "TEXT<footer role=doc-endnotes>Kept</footer>",
    "TEXT<span style=display:none><math alttext=Kept><mi>k</mi></math></span>",
  ])
  func contentThatLooksLikeBoilerplateStays(page: String) throws {
    #expect(try content(page.replacing("TEXT", with: text)).contains("Kept"))
  }

  @Test(arguments: [
    "<div class=event-date>Kept</div>", "<p class='rounded backdrop-filter share-price'>Kept</p>",
    "<div class=review><p>Kept \(sentence)</div>", "<h2 class=related>Kept</h2>", "<p class=dialog>Kept</p>",
    "<div class=bg-popover><p>Kept, and shown only once.</p><button>Copy</button></div>",
    "<h3>Returns?</h3><div hidden>See <a href=a>the Kept policy</a>.</div>",
    "<figure class=social><img src=a alt=Kept></figure>", "<a href=a><div class=date>Kept</div><h2>Evening</h2></a>",
    "<div class=meta>Kept, and more <div class=share>\(links)</div> words than the links have</div>",
  ])
  func suspiciousClassAloneDoesNotRemoveAnElementWithinTheMainText(part: String) throws {
    let markdown = try content("<h1>Tea</h1>\(text)\(part)\(text)")
    #expect(markdown.contains("Kept") && !markdown.contains("Extra"))
  }

  @Test(arguments: [
    "<div class=share>To: \(links)</div>", "<div class=actions><button>Extra</button></div>",
    "<div class=newsletter>Extra words<input type=email></div>",
    "<div class=ad><a href=a><img src=a alt=Extra></a></div>",
    "<div class=modal><p>Extra \(sentence)<button>Close</button></div>", "<div aria-modal=true>Extra</div>",
    "<div id=comments class=comments-area><p>Extra \(sentence)</div>",
    "<div popover>Extra</div>", "<div hidden>Extra</div>", "<aside><p>Extra</aside>",
    "<button aria-controls=a>Extra</button><div id=a hidden>\(links)</div>",
    "<button aria-controls=a>Extra</button><div id=a role=dialog hidden>Extra</div>",
    "<button aria-controls=a aria-haspopup=true>Extra</button><div id=a hidden>Extra</div>",
    "<h2>Help</h2><div role=alert hidden>Extra</div>",
    "<h2>Help</h2><div class=modal hidden>Extra</div>", "<h2>Help</h2><p>Ask us.<div hidden>Extra</div>",
    "<h2>Help</h2><div hidden>Ask us.</div><div hidden>Extra</div>", "<h2 hidden>Extra</h2><p hidden>Extra</p>",
  ])
  func linksControlsAndDialogsAreRemovedWithinTheMainText(part: String) throws {
    #expect(try !content("<h1>Tea</h1>\(text)\(part)\(text)").contains("Extra"))
  }

  @Test func suspiciousClassRemovesAnElementOutsideTheMainText() throws {
    let comments = "<div class=comments><p>Extra \(sentence)</div><p>This line closes the page."
    #expect(try !content("<h1>Tea</h1><div class=byline>Extra</div>\(text)\(comments)").contains("Extra"))
  }

  @Test func navigationIsRemovedFromATableOfContentsPage() throws {
    let bar = "<div class=navheader>Extra <a href=a>Up</a></div>"
    let entries = "<a href=a>Kettles and pots</a>"
    #expect(try content("\(bar)<h2>Tea</h2><p>\(entries)</p>\(bar)") == "## Tea\n\n[Kettles and pots](a)")
  }

  @Test(arguments: ["", "<p>\(sentence)</p>"])
  func datesInAListOfEventsAreAllKept(introduction: String) throws {
    let events = String(repeating: "<div><div class=date>Kept</div><h2>An evening</h2><p>Waltzes.</div>", count: 3)
    #expect(try content("<h1>Concerts</h1>\(introduction)\(events)").ranges(of: "Kept").count == 3)
  }

  @Test(arguments: [
    "<h3><button aria-controls=a>Why?</button></h3><div id=a hidden><p>Because.</div>",
    "<div class=btn-row><button class=btn aria-controls=a>Why?</button></div><p id=a style=display:none>Because.",
    "<details class=sd-dropdown><summary class=btn>Why?</summary><div class=dropdown-body>Because.</div></details>",
    "<div class=dropdown><div><span>+</span><h3>Why?</h3></div><div hidden>Because.</div></div>",
    "<button class=accordion>Why?</button><div style=display:none>Because.</div>",
    "<button aria-expanded=false>Why?</button><div style=display:none>Because.</div>",
    "<dl><dt>Why?<dd hidden>Because.</dl>", "<p class='[&_button]:mt-2'>Why?<p class='top-(--nav)'>Because.",
    "<section><aside class=sidebar><p class=sidebar-title>Why?<p>Because.</aside></section>",
  ])
  func aCollapsedPanelKeepsItsLabelAndItsText(panel: String) throws {
    #expect(try content("<h1>Tea</h1>\(text)\(panel)").hasSuffix("Why?\n\nBecause."))
  }

  @Test(arguments: [
    "<div><input type=radio><input type=radio><div><label for=a>A</label><label for=b>B</label></div>"
      + "<div><div>one</div><div>two</div></div></div>",
    "<div><div><input type=radio><label for=a>A</label><input type=radio><label for=b>B</label></div>"
      + "<div><div>one</div><div>two</div></div></div>",
    "<input type=radio> <label for=a>A</label><div>one</div><input type=radio><label for=b>B</label><div>two</div>",
    "<div><button role=tab aria-controls=b>B</button><button role=tab aria-controls=a>A</button></div>"
      + "<div id=a role=tabpanel>one</div><div id=b role=tabpanel hidden>two</div>",
    "<ul class=nav><li><a role=tab id=a href=#1>A</a><li><a role=tab id=b href=#2>B</a></ul>"
      + "<div role=tabpanel aria-labelledby=a>one</div><div role=tabpanel aria-labelledby=b>two</div>",
    "<div><ul role=tablist><li role=tab>A<li role=tab>B</ul></div>"
      + "<div><div role=tabpanel>one</div><div role=tabpanel hidden>two</div></div>",
  ])
  func tabNamesAreMovedIntoTheirPanels(tabs: String) throws {
    #expect(try content("\(text)\(tabs)").hasSuffix(".\n\n**A**\n\none\n\n**B**\n\ntwo"))
  }

  @Test func tabsAreNotPairedIfTabAndPanelCountsDiffer() throws {
    let tabs = "<div role=tablist><button role=tab>A</button><button role=tab>B</button></div><p role=tabpanel>two"
    #expect(try content("\(text)\(tabs)").hasSuffix(".\n\nA B\n\ntwo"))
  }

  @Test func aSharedPanelHasTheNameOfTheSelectedTab() throws {
    let tabs = ["A", "B", "C"].map { "<button role=tab aria-controls=p aria-selected=\($0 == "B")>\($0)</button>" }
    #expect(try content("\(text)\(tabs.joined())<div id=p>two</div>").hasSuffix("**B**\n\ntwo"))
  }

  @Test func streamedReactSegmentsAreInsertedForMarkdownButNotForSelectors() throws {
    let page = """
      <main><h1>Tea</h1><!--$?--><template id=xB:0></template><!--$-->Loading<!--/$-->…<!--/$--><p>End</main>
      <div hidden id=xS:0><p>One <template id=xP:1></template> three</div><div hidden id=xS:1>two</div>
      """
    let document = HTMLDocument(Array(page.utf8))
    let expected = "# Tea\n\nOne two three\n\nEnd"
    var work = Int.max
    #expect(MainContent(of: document, work: &work)?.markdown(work: &work) { url, _ in url } == expected)
    for selector in ["main", "main, div"] {
      let items = try #require(try Selector(selector).items(in: document, work: &work))
      #expect(MainContent(items, work: &work)?.markdown(work: &work) { url, _ in url } == expected)
    }
    #expect(try Selector("main").values(in: document, limit: 1, work: &work) == ["Tea Loading… End"])
  }

  @Test(arguments: [
    "<div class=menu-item>Kept, 3 euros</div>", "<div>\(links) Kept</div>", "<p hidden>Kept \(sentence)</p>",
  ])
  func suspectedBoilerplateIsKeptIfItIsMostOfThePage(item: String) throws {
    let page = "<nav>Home</nav><div><p>\(sentence) \(sentence)</div><div>\(String(repeating: item, count: 100))</div>"
    let markdown = try content(page)
    #expect(markdown.ranges(of: "Kept").count == 100)
    #expect(!markdown.contains("Home"))
  }

  @Test(arguments: [
    "<nav>Kept</nav>", "<main>&nbsp;<img src=a></main><footer>Kept</footer>", "<div class=modal hidden>Kept</div>",
    "<main>Loading</main><aside>Kept \(sentence)</aside>", "<nav>Home<p>Kept \(sentence)",
  ])
  func textIsKeptIfThePageHasOnlyBoilerplate(page: String) throws { #expect(try content(page).contains("Kept")) }

  @Test func boilerplateIsRemovedFromAShortPage() throws {
    #expect(try content("<nav>\(links)</nav><h1>Hi<a href=#hi>¶</a></h1><footer>Extra</footer>") == "# Hi")
    #expect(try content("<p>\(sentence)</p><main><h1>Hi</h1></main>") == "# Hi")
  }

  @Test func clonesOfAnUnclosedElementExhaustTheWorkBudget() {
    let page = "<p><b style=\(String(repeating: "a;", count: 2_000))>\(String(repeating: "<p>x", count: 2_000))"
    var work = 1 << 20
    #expect(MainContent(of: HTMLDocument(Array(page.utf8)), work: &work) == nil)
  }
}
