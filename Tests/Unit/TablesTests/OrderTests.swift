import JSON
import Testing

@testable import Tables

@Suite("Defaults, overrides and kept columns") struct OrderTests {
  private static func layered(_ template: String? = nil) -> TaskMaker.Options {
    order(template) {
      $0.defaults = json(#"{"attempts":3,"priority":1,"args":{"want":["status"],"headers":{"a":"d","B":"d"}}}"#)
      $0.overrides = json(#"{"priority":2,"args":{"method":"POST","headers":{"C":"o"}}}"#)
    }
  }

  private static let own =
    #"{"task":"http","id":"i","attempts":5,"priority":0,"#
    + #""args":{"url":"http://a/","want":["body"],"headers":{"A":"t","c":"t"}}}"#
  private static let merged = json(
    #"{"task":"http","id":"i","attempts":5,"priority":2,"#
      + #""args":{"url":"http://a/","want":["body"],"method":"POST","headers":{"A":"t","B":"d","C":"o"}}}"#)

  private func document(_ text: String, _ order: TaskMaker.Options) throws -> JSONValue {
    var maker = try TaskMaker(order, name: "a.json", head: Array(text.utf8)[...], isWholeFile: true)
    #expect(maker.returnsRawJSON && !maker.changesNothing)
    return try .parse(maker.merged(document: Array(text.utf8)))
  }

  @Test("overrides take precedence over the template or task, which takes precedence over defaults")
  func precedence() throws {
    #expect(try tasks("http://a/", Self.layered(Self.own.replacing("http://a/", with: "{{url}}"))) == [Self.merged])
    #expect(try tasks(String(repeating: "\r\n", count: 20) + Self.own, Self.layered()) == [Self.merged])
    #expect(try document("[\(Self.own)]", Self.layered()).elements == [Self.merged])
    let echo = try tasks(#"{"task":"echo","args":{}}"#, Self.layered())
    #expect(echo == [json(#"{"task":"echo","args":{},"attempts":3,"priority":2}"#)])
  }

  @Test("a document's own defaults take precedence over the caller's, and do not apply to an invalid task")
  func documents() throws {
    let text = #"{"name":"n","defaults":{"task":"http","attempts":7},"tasks":[{"args":{"url":"http://a/"}},"# + "\n{}]}"
    let error = #expect(throws: TableError.self) { try document(text, Self.layered()) }
    #expect(error?.text == "line 2 (task 2): /args/url: the URL is missing")
    var order = Self.layered()
    order.skipsInvalid = true
    let merged = try document(text, order)
    #expect(merged["name"]?.string == "n" && merged["defaults"] == nil)
    #expect(merged["tasks"]?.elements?.map { $0["attempts"]?.int } == [7, 1])
  }

  @Test("placeholders in overrides are filled from rows, and are rejected for a file of tasks")
  func placeholders() throws {
    let order = order { $0.overrides = json(#"{"args":{"headers":{"A":"{{name}}"}}}"#) }
    for text in ["name,Link\nAnn,http://a/\n", #"[{"name":"Ann","url":"http://a/"}]"#] {
      let task = try tasks(text, order)[0]
      #expect(task["args"] == json(#"{"url":"http://a/","headers":{"A":"Ann"}}"#) && task["id"]?.string == "http://a/")
    }
    #expect(#expect(throws: TableError.self) { try tasks(Self.own, order) }?.code == .usage)
  }

  @Test(
    "without a template, the URL column is found",
    arguments: [
      "Page (2026)\nhttp://a.example\n", "logo,HREF\nhttp://b/,a.example\n", "user,page\nann.lee,http://a.example\n",
      "Ann,http://a.example\n", "url,line1\nhttp://a.example,street2\n",
    ])
  func urlColumn(_ text: String) throws { #expect(urls(try tasks(text, as: "a.csv")) == ["http://a.example"]) }

  @Test("all cells are kept as written, in order, under unique names")
  func meta() throws {
    func meta(_ text: String, as name: String = "f") throws -> String? {
      try tasks(text, order { $0.keepsColumns = true }, as: name)[0]["meta"]?.text
    }
    #expect(
      try meta("url,n,,n,n_2,z\n a.example ,007,x,'+1,5\nb.example,,,,,9\n")
        == #"{"url":" a.example ","n":"007","3":"x","n_3":"'+1","n_2":"5","z":""}"#)
    #expect(try meta("http://a/,Ann\n", as: "a.csv") == #"{"1":"http://a/","2":"Ann"}"#)
    #expect(try meta("a.example\n") == #"{"url":"a.example"}"#)
    #expect(try meta("Site\nhttp://a/\n", as: "a.csv") == #"{"Site":"http://a/"}"#)
    #expect(try meta(#"["http://a/"]"#) == #"{"url":"http://a/"}"#)
    #expect(try meta(#"{"n":1.50,"url":"http://a/"}"#) == #"{"n":1.50,"url":"http://a/"}"#)
  }

  @Test("secret references pass through unchanged, and stay out of the id")
  func secrets() throws {
    let url = "http://a/{{$secret.P}}?k={{$secret.K|url}}&q="
    let header = json(#"{"args":{"headers":{"A":"Bearer {{$secret.K}}"}}}"#)
    let task = try tasks(
      "t,n\nx,1\n", order(#"{"task":"http","args":{"url":"\#(url){{t}}"}}"#) { $0.defaults = header })[0]
    #expect(urls([task]) == [url + "x"] && task["args"]?["headers"] == header["args"]?["headers"])
    #expect(task["id"]?.string == "http://a/***?k=***&q=x")
    #expect(try tasks("http://a/", order { $0.overrides = header })[0].text.contains("Bearer {{$secret.K}}"))
    #expect(try tasks(Self.own, order { $0.overrides = header })[0].text.contains("Bearer {{$secret.K}}"))
    let flow = order(#"{"task":"flow","args":{"steps":[{"get":"\#(url){{t}}"}]}}"#)
    #expect(try tasks("t,n\nx,1\n", flow)[0].text.contains(#""\#(url)x""#))
    #expect(order(#"{"task":"http","args":{"url":"\#(url)"}}"#).template?.needsRows == false)
  }
}
