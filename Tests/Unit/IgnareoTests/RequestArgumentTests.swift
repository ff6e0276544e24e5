import Digests
import Fetch
import HTTP
import JSON
import Messages
import Net
import Testing

@testable import Ignareo

private func arguments(_ json: String) throws -> (request: HTTPClientRequest, bodyUse: HTTPClientRequest.BodyUse) {
  let plan = try FetchCompiler(urls: .client).plan(try JSONValue.parse(json))
  var request = HTTPClientRequest(plan.request.url)
  request.configure(for: plan.request)
  return (request, BufferSink(wants: plan.wants).wantedUse)
}

private func body(_ request: HTTPClientRequest) -> String {
  guard case .bytes(let bytes) = request.body else { return "" }
  return String(decoding: bytes, as: UTF8.self)
}

@Suite("Building a request from the arguments of an http task")
struct RequestArgumentTests {
  @Test(
    "query parameters are appended to the URL's query, with names and values fully percent-encoded",
    arguments: [
      (#"http://h/p","query":{"q":"R&B #1 50%+é"}"#, "http://h/p?q=R%26B%20%231%2050%25%2B%C3%A9"),
      (#"http://h/p?a=1","query":{"a":2,"b":[true,"x"]}"#, "http://h/p?a=1&a=2&b=true&b=x"),
      (#"http://h/p?a=1&#top","query":{"b":1}"#, "http://h/p?a=1&b=1#top"),
      (#"http://h/p?a","query":{}"#, "http://h/p?a"), (#"http://h/p","query":{"a":null,"b":""}"#, "http://h/p?b="),
    ])
  func query(fields: String, url: String) throws {
    #expect(try arguments(#"{"url":"\#(fields)}"#).request.url == url)
  }

  @Test("a null header is not sent, and a Range request does not accept compression")
  func fields() throws {
    let request = try arguments(#"{"url":"http://h","headers":{"X-A":null,"Range":"bytes=0-9"}}"#).request
    #expect(request.headers.all.map(\.name) == ["Range"] && !request.headers.acceptCompression)
  }

  @Test("a URL with an empty host is rejected")
  func emptyHost() { #expect(throws: ArgumentError.self) { try arguments(#"{"url":"http:///orders/7"}"#) } }

  @Test("basic and bearer auth set the Authorization header, and digest auth is left to the HTTP client")
  func authorization() throws {
    let basic = try arguments(#"{"url":"http://h","auth":{"basic":["añn","p:w"]}}"#).request
    #expect(basic.headers["Authorization"] == "Basic \(Base64.encode(Array("añn:p:w".utf8)))")
    let bearer = try arguments(#"{"url":"http://h","auth":{"bearer":"t0k.en=="}}"#).request
    #expect(bearer.headers["Authorization"] == "Bearer t0k.en==")
    let digest = try arguments(#"{"url":"http://h","auth":{"digest":["ann","secret"]}}"#).request
    #expect(
      digest.digestCredentials == HTTPClientRequest.Credentials(user: "ann", password: "secret")
        && digest.headers.isEmpty)
  }

  @Test(
    "no error message reveals a secret argument",
    arguments: [
      #""auth":{"bearer":"s3cret\n"}"#, #""auth":{"basic":["s3cret"]}"#, #""auth":{"basic":["s3:cret","s3cret"]}"#,
      #""auth":{"digest":"s3cret"}"#, #""client_cert":"s3cret""#, #""ca":"-----BEGIN CERTIFICATE-----\ns3cret""#,
      #""client_cert":"-----BEGIN PRIVATE KEY-----\ns3cret\n-----END PRIVATE KEY-----""#,
    ])
  func secrets(field: String) {
    let failure = #expect(throws: ArgumentError.self) { try arguments(#"{"url":"http://h",\#(field)}"#) }
    #expect(failure?.message.contains("cret") == false)
  }

  @Test("files and form fields are encoded as multipart/form-data, as a browser would send them")
  func multipart() throws {
    let request = try arguments(
      #"""
      {"url":"http://h","method":"POST","form":{"a\n\"b":"c\nd","n":[1,2]},"files":[
        {"name":"f","filename":"ü \"1\"\r\n.txt","text":"é"},{"name":"g","type":"image/png","base64":"AQID"},
        {"name":"meta","filename":"","type":"application/json","text":"{}"}]}
      """#
    ).request
    let type = try #require(MediaType(request.headers["Content-Type"] ?? ""))
    let boundary = try #require(type["boundary"])
    #expect(type.essence == "multipart/form-data" && boundary.utf8.count == 32)
    let expected = [
      "form-data; name=\"a%0D%0A%22b\"\r\n\r\nc\nd", "form-data; name=\"n\"\r\n\r\n1", "form-data; name=\"n\"\r\n\r\n2",
      "form-data; name=\"f\"; filename=\"ü %221%22%0D%0A.txt\"\r\nContent-Type: text/plain; charset=utf-8\r\n\r\né",
      "form-data; name=\"g\"; filename=\"g\"\r\nContent-Type: image/png\r\n\r\n\u{1}\u{2}\u{3}",
      "form-data; name=\"meta\"\r\nContent-Type: application/json\r\n\r\n{}",
    ]
    let parts = expected.map { "--\(boundary)\r\nContent-Disposition: \($0)\r\n" }.joined()
    #expect(body(request) == parts + "--\(boundary)--\r\n")
  }

  @Test("an explicit multipart content type keeps its boundary, or gets one if it has none")
  func boundary() throws {
    func request(_ type: String) throws -> HTTPClientRequest {
      try arguments(#"{"url":"http://h","headers":{"Content-Type":"\#(type)"},"files":[{"name":"f","text":"x"}]}"#)
        .request
    }
    let bare = try request("multipart/form-data")
    let boundary = try #require(MediaType(bare.headers["Content-Type"] ?? "")?["boundary"])
    #expect(body(bare).hasPrefix("--\(boundary)\r\n"))
    #expect(body(try request("multipart/form-data; boundary=xoxo")).hasPrefix("--xoxo\r\n"))
    let failure = #expect(throws: ArgumentError.self) { try request("application/json") }
    #expect(failure?.pointer == "/headers")
  }

  @Test("body_base64 accepts line breaks, the URL-safe alphabet and missing padding")
  func base64() throws {
    for text in ["aGk/Pj4=", "aGk/\\nPj4=\\r\\n", "aGk_Pj4", "aGk/Pj4"] {
      #expect(body(try arguments(#"{"url":"http://h","body_base64":"\#(text)"}"#).request) == "hi?>>")
    }
  }

  @Test(
    "a response is decompressed unless Accept-Encoding rules out compression",
    arguments: [
      (nil, true), ("gzip, deflate, br, zstd", true), ("br;q=1.0, gzip;q=0.8, *;q=0.1", true), ("br", true),
      ("*", true),
      ("gzip;q=0, br", true), ("identity", false), ("", false), (" , ", false), ("gzip;q=0.000", false),
      ("identity;q=1, *;q=0", false),
    ])
  func decompression(field: String?, isDecompressed: Bool) throws {
    let headers = field.map { #","headers":{"accept-encoding":"\#($0)"}"# } ?? ""
    #expect(try arguments(#"{"url":"http://h"\#(headers)}"#).request.headers.acceptCompression == isDecompressed)
  }

  @Test("the HTTP version is chosen automatically unless http_version is set")
  func versions() throws {
    for (version, policy) in [
      ("null", HTTPClientRequest.VersionPolicy.automatic), (#""1.1""#, .http1), (#""2""#, .http2),
    ] {
      #expect(try arguments(#"{"url":"http://h","http_version":\#(version)}"#).request.version == policy)
    }
  }

  @Test("a response body is kept, counted or dropped, depending on want")
  func bodyUse() throws {
    for (want, use) in [
      (#"["status"]"#, HTTPClientRequest.BodyUse.dropped), (#"["headers","timing"]"#, .dropped),
      (#"["status","bytes"]"#, .counted), (#"["bytes","json"]"#, .kept), (#"["body"]"#, .kept), ("null", .kept),
    ] {
      #expect(try arguments(#"{"url":"http://h","want":\#(want)}"#).bodyUse == use)
    }
  }
}
