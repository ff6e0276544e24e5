import JSON
import Testing

@testable import Tables

@Suite("Input is never altered silently") struct UnalteredInputTests {
  private func fetching(_ url: String) -> TaskMaker.Options { order(#"{"task":"http","args":{"url":"\#(url)"}}"#) }

  @Test(
    "a cell in a query reaches the server as it is written",
    arguments: [
      ("http://a/?q={{t}}", "http://a/?q=C%2B%2B%20%2541%26"),
      ("http://a/?q=x+{{t}}+y&n=1", "http://a/?q=x+C%2B%2B%20%2541%26+y&n=1"),
      ("http://a/?{{t}}=1", "http://a/?C%2B%2B%20%2541%26=1"),
      ("http://a/?q={{t|url}}", "http://a/?q=C%2B%2B%20%2541%26"),
      ("http://a/?q={{b|base64}}", "http://a/?q=Pj4%2BPg%3D%3D"),
      ("{{base}}&q={{t}}", "http://b/?x=1+2&q=C%2B%2B%20%2541%26"),
      ("http://a/?{{query}}", "http://a/?a=1+2&b=3"),
      ("http://a/{{query}}", "http://a/a=1+2&b=3"),
    ])
  func query(_ template: String, _ url: String) throws {
    #expect(urls(try tasks("t,b,base,query\nC++ %41&,>>>>,http://b/?x=1+2,a=1+2&b=3\n", fetching(template))) == [url])
  }

  @Test("cells are also percent-encoded in the queries of flow steps, and when they come from JSON rows")
  func otherQueries() throws {
    let flow = order(#"{"task":"flow","args":{"steps":[{"get":"http://a/?q={{t}}"}]}}"#)
    #expect(try tasks("t,n\nC++,1\n", flow)[0].text.contains("http://a/?q=C%2B%2B"))
    #expect(urls(try tasks(#"{"t":1e+9}"#, fetching("http://a/?q={{t}}"))) == ["http://a/?q=1e%2B9"])
  }

  @Test("http:// is added only to the URL of a request")
  func scheme() throws {
    let users = try tasks("ann.lee\nbob\n", fetching("http://a/users/{{1}}"))
    #expect(urls(users) == ["http://a/users/ann.lee", "http://a/users/bob"])
    #expect(try tasks("ann.lee\n", order(#"{"task":"echo","args":"{{1}}"}"#))[0]["args"]?.string == "ann.lee")
    for template in ["http://{{1}}/robots.txt", "http://{{url}}/robots.txt", "{{url}}/robots.txt"] {
      #expect(urls(try tasks("a.example\n", fetching(template))) == ["http://a.example/robots.txt"])
    }
    #expect(throws: TableError.self) { try tasks("https://a.example\n", fetching("http://{{1}}/robots.txt")) }
  }

  @Test("a first row with a host is data, and a heading with a dot is not")
  func firstRow() throws {
    #expect(try tasks("one.example,shop\ntwo.example,shop\n", fetching("{{1}}"), as: "a.csv").count == 2)
    #expect(try tasks("shop,one.example\n", fetching("{{2}}"), as: "a.csv").count == 1)
    #expect(try tasks("site,value.status\none.example,ok\n", fetching("{{1}}"), as: "a.csv").count == 1)
  }

  @Test(
    "each string of a JSON array is one row",
    arguments: [#"["http://a/","b.example"]"#, "[\n \"http://a/\",\n \"b.example\"\n]\n"])
  func jsonList(_ text: String) throws {
    for order in [order(), fetching("{{1}}"), fetching("{{url}}"), order(#"{"task":"http","args":{"method":"HEAD"}}"#)]
    {
      #expect(urls(try tasks(text, order)) == ["http://a/", "http://b.example"])
    }
  }

  @Test("a single array is one row only if the template uses all of its elements")
  func oneRow() throws {
    let template = order(#"{"task":"echo","args":"{{1}} {{2}}"}"#)
    #expect(try tasks(#"["a","b"]"#, template).count == 1)
    #expect(throws: TableError.self) { try tasks(#"["a","b","c"]"#, template) }
  }

  @Test("a task of a one-column table has its URL as its id")
  func id() throws {
    #expect(try tasks("url\nhttp://a/old\n", fetching("{{url}}"), as: "a.csv")[0]["id"]?.string == "http://a/old")
    #expect(try tasks("old\n", fetching("http://a/{{line}}"))[0]["id"]?.string == "http://a/old")
  }

  @Test("the fast path for plain URLs makes the same tasks as the general one")
  func fastPath() throws {
    let order = order {
      $0.keepsColumns = true
      $0.defaults = json(#"{"key":"@host","args":{"headers":{"A":"<{{url}}>"}}}"#)
    }
    let url = "https://a.example:8443/x@y?z=1+2&%41#f"
    #expect(RequestURL.isPlain(Array(url.utf8)[...]) && !RequestURL.isPlain(Array("\(url)$".utf8)[...]))
    let made = try tasks("\(url)\n\(url)$\n", order)
    #expect(made[0].text == made[1].text.replacing("$", with: ""))
    #expect(throws: TableError.self) { try tasks("http://a/\nhttp://a:65536/\n") }
  }
}
