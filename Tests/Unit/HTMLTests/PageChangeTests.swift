import HTML
import Testing

@Suite struct PageChangeTests {
  private func document(_ source: String) -> HTMLDocument { HTMLDocument(Array(source.utf8)) }
  private func text(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }

  @Test(arguments: [
    ("<p>a</p><footer>took 3 ms</footer>b", "a b"),
    ("<article>a<footer>4.50 <time>2 hours ago</time></footer><time>May</time></article><footer>x", "a 4.50 May"),
    ("<article><div><article></article><footer><b>a</b></footer></div></article>", "a"),
    ("a<footer><article><footer>x</footer></article></footer>", "a"),
    ("<main><section>a<footer>x</footer></section></main><time>May</time>", "a May"),
  ])
  func changeDetectionIgnoresFootersOutsideArticles(source: String, expected: String) {
    #expect(text(document(source).textForChangeDetection) == expected)
  }

  @Test func jsonScriptsIncludeOnlyScriptsWithAJSONType() {
    let page =
      "<script>1</script><script type=application/json>2</script><p><script type=application/ld+json>3</script>"
    #expect(document(page).jsonScripts.map(text) == ["2", "3"])
  }

  @Test func headingsAreTheTitleTheFirstH1AndTheFirstH1InMain() {
    let page = "<title> A\n page</title><h1>Logo</h1><aside><h1>Recent</h1></aside><main><h1><b>Tea</b></h1><h1>x</h1>"
    #expect(document(page).headings.map { $0.map(text) } == ["A page", "Logo", "Tea"])
    #expect(document("<p>text").headings == [nil, nil, nil])
  }
}
