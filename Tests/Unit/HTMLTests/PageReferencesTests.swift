import HTML
import Testing

@Suite struct PageReferencesTests {
  private func references(_ html: String, isXML: Bool = false) -> PageReferences {
    PageReferences(Array(html.utf8), isXHTML: isXML)
  }

  @Test(arguments: [
    ("a.png", ["a.png"]),
    ("a.png 1x,b.png 2x", ["a.png", "b.png"]),
    (" ,a.png,  b.png,,", ["a.png", "b.png"]),
    ("/w_1,h_1/a.png 100w,\n/w_2,h_2/a.png 200w", ["/w_1,h_1/a.png", "/w_2,h_2/a.png"]),
    ("a.png,b.png", ["a.png,b.png"]),
    ("data:image/gif;base64,AA 1x, a.png?x=1&amp;y=2 2x", ["data:image/gif;base64,AA", "a.png?x=1&y=2"]),
    (" , ", []),
  ])
  func splitsSrcsetIntoURLs(value: String, urls: [String]) {
    #expect(references("<img srcset='\(value)'>").assets == urls)
  }

  @Test func knowsHowEachURLIsUsed() {
    let page = references(
      """
      <link rel=next href=no><a href=a></a><iframe src=no></iframe><area href=b><link rel=canonical href=here>
      <img src=1 srcset=2><script src=3></script><script type=Module src=4></script><link rel='shortcut icon' href=5>
      <link rel=stylesheet href=6><source srcset=7><script type=text/ng-template src=no></script><object data=no>
      <embed src=no><link rel=alternate href=no><link rel=canonical href=no>
      """)
    #expect(page.hyperlinks.map { page.links.links[$0].href } == ["a", "b"])
    #expect(page.subresources.map { page.assets[$0] } == ["1", "2", "3", "4", "5", "6", "7"])
    #expect(page.canonical == "here")
  }

  @Test func separatesAssetsFromLinks() {
    let page = references(
      """
      <LINK REL=Stylesheet HREF=1><link rel=next href=next><link rel=preload imagesrcset='2 2x'><script src=3></script>
      <link rel='dns-prefetch preconnect' href=//host><object data=4></object><input type=image src=5><input src=no>
      <a href=link></a><svg><use xlink:href=6#icon /><use href=#icon /></svg><form action=no></form><img src=' '>
      """)
    #expect(page.assets == ["1", "2", "3", "4", "5", "6#icon"])
    #expect(page.links.links.map(\.href) == ["next", "link"])
  }

  @Test func findsIDsOnlyInMarkup() {
    let page = references(
      "<h1 ID=a></h1><a name=b id='c&amp;'></a><input name=no><p id=''><script>'<p id=no>'</script><!--<p id=no>-->")
    #expect(page.ids == ["a", "c&", "b"])
  }

  @Test func skipsNestedTemplates() {
    let page = references("<template><template></template><img src=no><a href=no></a></template><img src=yes>")
    #expect(page.assets == ["yes"] && page.links.links.isEmpty)
    #expect(references("<template/><script/><img src='yes'/>", isXML: true).assets == ["yes"])
  }

  @Test func metaRefreshWithoutAURLIsNotARedirect() {
    #expect(!references("<meta http-equiv=refresh content=30>").hasMetaRedirect)
    #expect(references("<meta http-equiv=refresh content='0; /new'>").hasMetaRedirect)
  }
}
