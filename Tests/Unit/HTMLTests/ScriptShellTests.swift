import HTML
import Testing

@Suite struct ScriptShellTests {
  private func matches(_ source: String) -> Bool {
    ScriptShell.matches(Array(source.utf8), links: PageLinks(Array(source.utf8)))
  }

  @Test(arguments: [
    "<title>Shop</title><noscript>You need JavaScript.</noscript><div id=root></div><script src=a.js></script>",
    "<nav><a href=/>Home</a></nav><div id=app><p class=spinner>Loading…</p></div>© Shop<script src=a.js></script>",
    "<app-root></app-root><script type=module src=main.js></script>",
    "<body>\n<script>document.write('<p>a long text that is not there yet</p>')</script>",
  ])
  func aShellIsRecognized(source: String) { #expect(matches(source)) }

  @Test(arguments: [
    "<div id=root></div>", "<h1>Tea</h1><script src=count.js></script>", "<img src=a.jpg><script src=a.js></script>",
    "<div id=root><div></div><h1>Tea</h1></div><script src=a.js></script>",
    "<script type=application/ld+json></script>",
    "<frameset><frame src=a.html></frameset><script></script>",
    "<div id=app></div><script src=chat.js></script>" + String(repeating: "<p>Green tea is steamed.", count: 20),
  ])
  func pageWithContentOrWithoutScriptsIsNotAShell(source: String) { #expect(!matches(source)) }
}
