import HTTP
import Net
import Testing

@testable import Ignareo

private func page(_ body: some Sequence<UInt8>, type: String = "text/html") -> Response {
  var response = HTTPClientResponse(
    .init(status: 200, url: "https://shop.example/orders/", httpVersion: "1.1", headers: ["Content-Type": type]))
  response.body = Array(body)
  return Response(response)
}

@Suite("Selecting from a response")
struct SelectTests {
  @Test("a selector yields the text, attributes, absolute URLs or JSON of all its matches")
  func outputs() throws {
    let orders = page(
      #"<h1>Your <b>orders</b></h1><a href="1">one</a><a href="/2">two</a><script>{"n":[1,"a"]}</script>"#.utf8)
    #expect(try orders.select("h1") == ["Your orders"])
    #expect(try orders.select("a::attr(href)") == ["1", "/2"])
    #expect(try orders.select("a::url(href)") == ["https://shop.example/orders/1", "https://shop.example/2"])
    #expect(try orders.select("script::json(/n)") == [#"[1,"a"]"#])
    #expect(try orders.select("table").isEmpty)
  }

  @Test("the page's charset applies, a feed is parsed as XML, and an image has no matches")
  func formats() throws {
    #expect(try page(Array("<p>caf".utf8) + [0xe9], type: "text/html; charset=latin1").select("p") == ["café"])
    let feed = page("<rss><item><link>https://a.example/</link></item></rss>".utf8, type: "application/rss+xml")
    #expect(try feed.select("item > link") == ["https://a.example/"])
    #expect(try page([0x89, 0x50, 0x4e, 0x47, 0, 0], type: "image/png").select("p").isEmpty)
  }

  @Test("an invalid selector and too many matches are errors that name the selector")
  func refusals() {
    let invalid = #expect(throws: TaskFailure.self) { try page("<p>".utf8).select("p[") }
    #expect(invalid?.code == .badArguments && invalid?.message.hasPrefix("the selector 'p[' is not a valid") == true)
    let many = #expect(throws: TaskFailure.self) {
      try page(String(repeating: "<br>", count: 100_001).utf8).select("br")
    }
    #expect(many?.code == .tooLarge && many?.message.hasPrefix("the selector 'br' has more than") == true)
  }
}
