import Pagination
import Testing

@Suite struct LinkHeaderTests {
  private static let found = [
    #"<n>; rel="next""#, "<n>;rel=next", "<n> ; REL = Next ", #"<n>; type="a/b"; rel="last next""#,
    #"<a?x=1,2;3>; rel="prev",<n>; rel="next""#, #"<a>; title="x, <b>; rel=next \" y", <n>; rel=next"#,
    "<a>; rel=next-page, <n>; rel=next, <b>; rel=next", "junk, , <n>; crossorigin; rel=next; rel=prev",
    ##"<a>; rel=next; anchor="#part", <n>; rel=next"##, #"<a>; rel=prev"';, <n>; rel="next";"#,
  ]

  @Test(arguments: found) func findsTheNextLink(field: String) {
    #expect(LinkHeader.target(of: "next", in: field) == "n")
  }

  @Test(arguments: ["", "<n; rel=next", "n; rel=next", "<n>; rel=prev; rel=next", "<n>; title=next", "<n>, rel=next"])
  func findsNone(field: String) { #expect(LinkHeader.target(of: "next", in: field) == nil) }

  @Test func aTargetKeepsItsDelimiters() {
    #expect(LinkHeader.target(of: "next", in: "</a?ids=1,2;v=3>; rel=next") == "/a?ids=1,2;v=3")
  }
}
