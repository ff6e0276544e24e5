import JSON
import Testing

@testable import Tables

@Suite struct URLColumnTests {
  private func maker(_ text: String, listsSites: Bool = false) throws(TableError) -> TaskMaker {
    let order = order(#"{"task":"http","args":{}}"#) { $0.listsSites = listsSites }
    return try TaskMaker(order, name: "file", head: ArraySlice(text.utf8), isWholeFile: true)
  }

  @Test(
    "the note names the URL column, and an unambiguous choice gives no warning",
    arguments: [
      ("source,article\na.test,http://a.test/1\nb.test,http://b.test/2", "'article'"),
      ("file,from\na.pdf,http://a.test/1\nb.pdf,http://a.test/2", "'from'"),
      ("Website,link\na.test,http://n.test/1\nb.test,http://n.test/2", "'link'"),
      ("Website,page\na.test,http://n.test/1\nA.test,http://n.test/2", "'page'"),
      ("site,page\na.test,http://a.test/1\nb.test,http://b.test/2", "'page'"),
      ("domain,Website\na.test,http://n.test/1\nb.test,http://n.test/2", "'Website'"),
      ("1,http://a.test/\n2,http://b.test/", "column 2"),
      ("name,notes,site\na,,\nb,http://n.test/,\nc,,c.test\nd,,d.test\ne,,e.test", "'site'"),
      (#"[{"name":"a","page":null},{"name":"b","page":"http://b.test/"}]"#, "'page'"),
    ])
  func choice(text: String, label: String) throws {
    let maker = try maker(text, listsSites: true)
    #expect(maker.formatDescription?.hasSuffix("; the URLs are in \(label)") == true)
    #expect(maker.urlColumnWarning == nil)
  }

  @Test("a crawl only warns if the chosen column's URLs contain the site names of another column")
  func archive() throws {
    let text = "domain,copy\nwww.a.test,http://n.test/2020/a.test\nb.test,http://n.test/2021/b.test"
    #expect(try maker(text, listsSites: true).urlColumnWarning != nil)
  }

  @Test(
    "an ambiguous URL column is an error for a crawl, and only a warning for a run",
    arguments: [
      "Domain,Profile\na.test,https://n.test/a\nb.test,https://n.test/b",
      "Domain,Profile\n,https://n.test/a\nhttp://h:81,\nhttp://h:82,https://N.test/c",
      #"[{"Domain":"a.test","Profile":"https://n.test/a"},{"Domain":"b.test","Profile":"https://n.test/b"}]"#,
    ])
  func doubt(text: String) throws {
    let doubt = try #require(try maker(text).urlColumnWarning)
    #expect(doubt.hasSuffix("--url '{{Domain}}' or --url '{{Profile}}'"))
    #expect(refusal { () throws(TableError) in _ = try maker(text, listsSites: true) } == doubt)
  }
}
