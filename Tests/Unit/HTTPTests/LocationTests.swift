import Testing

@testable import HTTP

@Suite("Resolving the Location field of a redirect")
struct LocationTests {
  private func follow(_ location: some Sequence<UInt8>, from base: String) throws -> String {
    try ParsedURL(request: Array(base.utf8)).resolvingRedirect(location).text
  }

  @Test(
    "relative references resolve as in RFC 3986, section 5.4",
    arguments: [
      ("g", "http://a/b/c/g"), ("./g", "http://a/b/c/g"), ("g/", "http://a/b/c/g/"), ("/g", "http://a/g"),
      ("//g", "http://g"), ("?y", "http://a/b/c/d;p?y"), ("g?y", "http://a/b/c/g?y"), ("#s", "http://a/b/c/d;p?q#s"),
      ("g#s", "http://a/b/c/g#s"), ("g?y#s", "http://a/b/c/g?y#s"), (";x", "http://a/b/c/;x"),
      ("g;x?y#s", "http://a/b/c/g;x?y#s"), ("", "http://a/b/c/d;p?q"), (".", "http://a/b/c/"), ("./", "http://a/b/c/"),
      ("..", "http://a/b/"), ("../g", "http://a/b/g"), ("../..", "http://a/"), ("../../g", "http://a/g"),
      ("../../../g", "http://a/g"), ("/../g", "http://a/g"), ("g.", "http://a/b/c/g."), ("g..", "http://a/b/c/g.."),
      ("./g/.", "http://a/b/c/g/"), ("g;x=1/../y", "http://a/b/c/y"), ("g?y/../x", "http://a/b/c/g?y/../x"),
      ("http:g", "http://a/b/c/g"), ("https://g/x", "https://g/x"),
    ])
  func standard(location: String, url: String) throws {
    #expect(try follow(location.utf8, from: "http://a/b/c/d;p?q") == url)
  }

  @Test("a Location inherits the fragment, and backslashes, whitespace and non-ASCII bytes are normalized")
  func asSent() throws {
    let base = "http://ann:secret@h:81/a?q#part"
    #expect(try follow("/x".utf8, from: base) == "http://h:81/x#part")
    #expect(try follow("/x#own".utf8, from: base) == "http://h:81/x#own")
    #expect(try follow("//g/x".utf8, from: base) == "http://g/x#part")
    #expect(try follow("http://H:81/x".utf8, from: base) == "http://h:81/x#part")
    #expect(try follow("x".utf8, from: "http://h") == "http://h/x")
    #expect(try follow("?x".utf8, from: "http://h") == "http://h?x")
    #expect(try follow("\\x\\y".utf8, from: base) == "http://h:81/x/y#part")
    #expect(try follow(" /a b\tc ".utf8, from: base) == "http://h:81/a%20bc#part")
    // The next three cases have an `é` in Latin-1, in UTF-8, and already percent-encoded.
    #expect(try follow([0x2f, 0x63, 0x61, 0x66, 0xe9, 0x3f, 0xe9], from: "http://h/") == "http://h/caf%E9?%E9")
    #expect(try follow("/café".utf8, from: "http://h/") == "http://h/caf%C3%A9")
    #expect(try follow("/caf%e9".utf8, from: "http://h/") == "http://h/caf%e9")
  }

  @Test("a redirect does not inherit the URL's credentials, and a non-HTTP or invalid Location is rejected")
  func secrets() throws {
    let base = try ParsedURL(request: Array("http://ann:secret@h/".utf8))
    #expect(try base.resolvingRedirect("/x".utf8).userInfo == nil)
    #expect(try base.resolvingRedirect("http://bob:own@h/".utf8).userInfo == ArraySlice("bob:own".utf8))
    for location in ["file:///etc/passwd", "javascript:void(0)", "http://", "https://h:x/"] {
      #expect(throws: URLParseError.self) { try base.resolvingRedirect(location.utf8) }
    }
  }
}
