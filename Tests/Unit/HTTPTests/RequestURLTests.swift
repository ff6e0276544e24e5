import Testing

@testable import HTTP

@Suite("Request URLs")
struct RequestURLTests {
  private func read(_ text: String) throws -> String { try ParsedURL(request: Array(text.utf8)).text }

  @Test(
    "a URL that is already normalized is unchanged",
    arguments: [
      "http://h", "https://h/", "http://h:8080?q", "http://h/a//b/;x=1,2@3:4!$&'()*+~", "http://h/%7Euser/%zz%/a%20b",
      "http://h/?a[]=1&b=x|y+z&c=%C3%BC&d=100%&e={}^`\\", "http://h/a[1]|2?", "http://h/%2e%2e/x", "http://h/a?b?c#d#e",
      "http://h/?next=http://x/../y", "http://h:80/", "http://web.1/", "http://bücher.example/",
      "http://[fe80::1%25eth0]/",
    ])
  func settled(url: String) throws {
    #expect(try read(url) == url)
  }

  @Test(
    "a URL is normalized as a browser would, and normalizing it again changes nothing",
    arguments: [
      ("  http://h/a \r\n", "http://h/a"), ("\u{feff}http://h/\u{a0}\u{200b}", "http://h/"),
      ("HTTP://h/", "http://h/"), ("http:\\\\h\\a\\b?c\\d", "http://h/a/b?c\\d"), ("http:/h/", "http://h/"),
      ("https:///h/x", "https://h/x"), ("http://h:/", "http://h/"), ("http://h:0080/", "http://h:80/"),
      ("http://h/summer sale.html", "http://h/summer%20sale.html"),
      ("http://h/?q=über uns", "http://h/?q=%C3%BCber%20uns"),
      ("http://h/?q=\"a\"<'b'>", "http://h/?q=%22a%22%3C%27b%27%3E"), ("http://h/{id}^`", "http://h/%7Bid%7D%5E%60"),
      ("http://h/日本?語#文 字", "http://h/%E6%97%A5%E6%9C%AC?%E8%AA%9E#%E6%96%87%20%E5%AD%97"),
      ("http://h/a/./b/../c", "http://h/a/c"), ("http://h/../../a", "http://h/a"), ("http://h/a/..", "http://h/"),
      ("http://h/a/.", "http://h/a/"), ("http://h/..a/.b", "http://h/..a/.b"), ("http://h//../a", "http://h/a"),
      ("http://ann:p@ss word@h/", "http://ann:p%40ss%20word@h/"), ("http://@h/", "http://h/"),
      ("http://:@h/", "http://h/"), ("http://h/@ann", "http://h/@ann"), ("http://h?a@b", "http://h?a@b"),
      ("http://[::1]:80/", "http://[::1]:80/"),
    ])
  func written(url: String, asked: String) throws {
    #expect(try read(url) == asked)
    #expect(try read(asked) == asked)
  }

  @Test(
    "an invalid URL's error gives the cause or the fix, and never the password",
    arguments: [
      ("", "it is empty"), ("<http://h/>", "it starts with <; remove the enclosing quotes or brackets"),
      (" \n", "it is empty"),
      ("shop.example/x", "put http:// or https:// in front of it"),
      ("//shop.example/x", "put http:// or https:// in front of it"), ("localhost:8000/x", "put http:// or https://"),
      ("ftp://h/", "its scheme is \"ftp\", not one of http, https"), ("mailto:ann@h", "its scheme is \"mailto\""),
      ("http:h/x", "it lacks the two slashes after \"http:\""), ("http://", "it has no host"),
      ("http://?q", "it has no host"), ("http://:80/", "it has no host"), ("http://ann@/", "it has no host"),
      ("http://h:99999/", "its port is not a number from 0 to 65535"),
      ("http://h:8o/", "its port is not a number from 0 to 65535"),
      ("http://::1/", "put an IPv6 address in brackets"),
      ("http://[::1/", "its host has no closing bracket"),
      ("http://[::1]x/", "something other than a port"), ("http://h/a\nb", "its character 11 is a line feed"),
      (" http://h/ü\tb", "its character 12 is a tab"), ("http://h/\0", "its character 10 is a NUL byte"),
      ("http://h/\u{1b}", "the control character 0x1B, which is not allowed in a URL; remove it, or write %1B"),
      ("http://h/\u{7f}x", "the control character 0x7F"),
      ("http://ann:zz/zz@h/", "in a password, / ? and # are written %2F, %3F and %23"),
    ])
  func flaws(url: String, says: String) {
    let error = #expect(throws: URLParseError.self) { try read(url) }
    #expect(error?.text.contains(says) == true, "\(error?.text ?? "")")
    #expect(error?.text.contains("zz") != true, "a password is told")
  }

  @Test("a URL that the isNormalized fast path accepts is left unchanged by the full parser")
  func quickLook() throws {
    // Try each byte value at each offset, with URL lengths around the 16 bytes that the fast path checks at a time.
    for length in [1, 7, 8, 16, 24] {
      for place in 0..<length {
        for byte in UInt8(0x20)...0xff where byte != 0x7f {
          var url = Array("http://h/".utf8) + [UInt8](repeating: UInt8(ascii: "x"), count: length)
          url[9 + place] = byte
          let isSettled = url.withUnsafeBufferPointer { RequestTarget.isNormalized($0, from: 8) }
          guard isSettled else { continue }
          let trimmed = byte == 0x20 && place == length - 1
          #expect(try !trimmed && ParsedURL(request: url).bytes == url, "\(byte) at \(place) of \(length)")
        }
      }
    }
    for url in [
      "http://h/a/b.c?d=e&f[]=%20|g", "http://h", "http://h?x", "http://shop.example:8080/a-long-path/item.html",
    ] {
      var url = url
      #expect(url.withUTF8 { RequestTarget.isNormalized($0, from: 8) })
    }
    for url in ["http://h/a/../b", "http://h/..", "http://h/0123456789/.", "http://h/#x"] {
      var url = url
      #expect(url.withUTF8 { !RequestTarget.isNormalized($0, from: 8) })
    }
  }

  @Test("a URL's user name and password are percent-decoded for Basic authentication")
  func credentials() throws {
    // The first pair is RFC 7617's own example.
    let pairs = [
      ("Aladdin:open%20sesame", "QWxhZGRpbjpvcGVuIHNlc2FtZQ=="), ("ann", "YW5uOg=="), (":token", "OnRva2Vu"),
      ("a%3Ab:c:d", "YTpiOmM6ZA=="), ("ann:100%", "YW5uOjEwMCU="), ("test:123£", "dGVzdDoxMjPCow=="),
    ]
    for (written, field) in pairs {
      let userInfo = try #require(try ParsedURL(request: Array("http://\(written)@h/".utf8)).userInfo)
      #expect(BasicCredentials.fieldValue(userInfo: Array(userInfo)) == "Basic \(field)")
    }
  }
}
