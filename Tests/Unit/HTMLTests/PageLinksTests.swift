import HTML
import Testing

@Suite struct PageLinksTests {
  private func page(_ source: String) -> PageLinks { PageLinks(Array(source.utf8)) }

  @Test func findsEachKindOfLinkInOrder() {
    let source = """
      <link rel=stylesheet href=no><link rel="Prev x" href=1><link href=2 rel=next><img src=no><a name=no>
      <A HREF=" 3?a&amp;b&copy=1\n" href=no><area href='4'><frame src=5><iframe src=6></iframe><a href=1><a href="cut
      """
    #expect(page(source).links.map(\.href) == ["1", "2", "3?a&b&copy=1", "4", "5", "6", "1"])
  }

  @Test(arguments: ["script", "style", "title", "textarea", "xmp", "iframe", "noembed", "noframes"])
  func ignoresCommentsAndRawText(name: String) {
    let source = "<!-- <a href=no> --><\(name)><a href=no></\(name)><i x='<a href=no>'><a href=yes>"
    #expect(page(source).links.map(\.href) == ["yes"])
  }

  @Test func extractsTheURLOfAMetaRefresh() {
    let contents = ["0;url=1", " 2.5 , URL = '2' x", "0; 3", "5", "0;url='4", "0;url="]
    let source = contents.map { "<meta http-equiv=Refresh content=\"\($0)\">" }.joined() + "<meta content='0;no'>"
    #expect(page(source).links.map(\.href) == ["1", "2", "3", "4"])
  }

  @Test func anyElementCanBeSelfClosingInXHTML() {
    let source = "<script src='a.js'/><a href='1'/><script><a href='no'/></script>"
    #expect(PageLinks(Array(source.utf8), isXHTML: true).links.map(\.href) == ["1"])
  }

  @Test func onlyForeignElementsCanBeSelfClosingInHTML() {
    let source = "<svg><title/><a href=1></svg><script/><a href=no></script><noscript><a href=2>"
    #expect(page(source).links.map(\.href) == ["1", "2"])
  }

  @Test func usesTheFirstBaseWithAnHref() {
    #expect(page("<base target=x><base href=/a/><base href=/b/>").base == "/a/")
    #expect(page("<a href=x>").base == nil)
  }

  @Test func nofollowMustBeAWholeTokenOfRel() {
    let links = page("<a href=1 rel='ugc NoFollow'><a href=2 rel=nofollowing><a href=3>").links
    #expect(links.map(\.isNofollow) == [true, false, false])
  }

  @Test(arguments: [
    ("name=ROBOTS content=noindex,nofollow", true), ("name=robots content=none", true),
    ("name=robots content='noindex, follow'", false), ("name=description content=nofollow", false),
    ("name=robots content='max-image-preview: none'", false),
  ])
  func metaRobotsAppliesToTheWholePage(attributes: String, isNofollow: Bool) {
    #expect(page("<a href=1><meta \(attributes)><a href=2>").links.map(\.isNofollow) == [isNofollow, isNofollow])
  }

  @Test("skipping tags finds the same links as tokenizing them for a tree")
  func skippedTags() {
    let parts = ["<p", "</p", "<", " x", "=", "'", "\"", "/", ">", "<a href=1>"]
    let pairs = parts.flatMap { first in parts.map { first + $0 } }
    for middle in pairs.flatMap({ first in pairs.map { first + $0 } }) {
      let source = "<p\(middle)><a href=2>'><a href=3><b"
      #expect(page(source).links == HTMLDocument(Array(source.utf8), collectsLinks: true).links?.links, "\(source)")
    }
  }
}
