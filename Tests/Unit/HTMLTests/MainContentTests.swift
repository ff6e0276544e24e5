import HTML
import Testing

private let sentence =
  "Tea needs water that has only just boiled, a warm pot, good leaves and then some minutes of patience."
private let text = String(repeating: "<p>\(sentence)</p>", count: 20)
private let links = "<a href=a>Extra one</a> <a href=b>Extra two</a>"

private func content(_ page: String) throws -> String {
  var work = Int.max
  let content = MainContent(of: HTMLDocument(Array(page.utf8)), work: &work)
  let markdown = content?.markdown(work: &work) { $0 }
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
    "<div class=menu-item>Kept, 3 euros</div>", "<div>\(links) Kept</div>", "<p hidden>Kept \(sentence)</p>",
  ])
  func whatMakesUpThePageIsItsContent(item: String) throws {
    let page = "<nav>Home</nav><div><p>\(sentence) \(sentence)</div><div>\(String(repeating: item, count: 100))</div>"
    let markdown = try content(page)
    #expect(markdown.ranges(of: "Kept").count == 100)
    #expect(!markdown.contains("Home"))
  }

  @Test(arguments: [
    "<nav>Kept</nav>", "<main>&nbsp;<img src=a></main><footer>Kept</footer>", "<div class=modal hidden>Kept</div>",
    "<main>Loading</main><aside>Kept \(sentence)</aside>", "<nav>Home<p>Kept \(sentence)",
  ])
  func aPageWithTextHasContent(page: String) throws { #expect(try content(page).contains("Kept")) }

  @Test func aShortPageLosesItsNavigationToo() throws {
    #expect(try content("<nav>\(links)</nav><h1>Hi<a href=#hi>¶</a></h1><footer>Extra</footer>") == "# Hi")
    #expect(try content("<p>\(sentence)</p><main><h1>Hi</h1></main>") == "# Hi")
  }

  @Test func copiesOfAnUnclosedElementRunOutOfSteps() {
    let page = "<p><b style=\(String(repeating: "a;", count: 2_000))>\(String(repeating: "<p>x", count: 2_000))"
    var work = 1 << 20
    #expect(MainContent(of: HTMLDocument(Array(page.utf8)), work: &work) == nil)
  }
}
