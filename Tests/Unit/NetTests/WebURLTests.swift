import HTTP
import Testing

@testable import Net

@Suite("Parsing request and proxy URLs")
struct WebURLTests {
  @Test(
    "a host is normalized to the form that libcurl connects to",
    arguments: [
      ("http://Shop.Example/", "shop.example:80"), ("https://shop.example:443/", "shop.example:443"),
      ("http://bücher.example/", "xn--bcher-kva.example:80"), ("https://STRASSE.example/", "strasse.example:443"),
      ("http://b%C3%BCcher.example/", "xn--bcher-kva.example:80"), ("http://ｓｈｏｐ。example/", "shop.example:80"),
      ("http://127.1/", "127.0.0.1:80"), ("http://0x7f000001/", "127.0.0.1:80"), ("http://2130706433/", "127.0.0.1:80"),
      ("http://shop.example./", "shop.example.:80"), ("http://my_host/", "my_host:80"),
      ("http://3com.example/", "3com.example:80"),
      ("http://[0:0:0::1]:81/", "[::1]:81"), ("http://[FE80::1%25eth0]/", "[fe80::1%eth0]:80"),
      ("http://[fe80::1%eth0]/", "[fe80::1%eth0]:80"), ("http://[fe80::1%10]/", "[fe80::1%10]:80"),
      ("http://０ｘ７ｆ．１/", "127.0.0.1:80"), ("http://127.0.0.1./", "127.0.0.1:80"), ("http://web.1/", "web.1:80"),
      ("http://bu\u{308}cher.example/", "xn--bcher-kva.example:80"), ("http://a.example\\@b.example/", "a.example:80"),
    ])
  func hosts(text: String, authority: String) throws {
    let url = try WebURL(text)
    #expect(url.authority == authority)
    #expect(try WebURL(url.text) == url)
  }

  @Test(
    "equivalent spellings of a URL normalize to the same text",
    arguments: [
      "HTTP://Shop.Example:80/a b?q=ü", " http://shop.example/x/../a%20b?q=ü\n", "http:\\\\shop.example\\a b?q=%C3%BC",
    ])
  func oneForm(text: String) throws {
    #expect(try WebURL(text).text == "http://shop.example/a%20b?q=%C3%BC")
  }

  @Test("the error for an invalid host or a missing scheme gives the cause and omits credentials")
  func flaws() throws {
    for (text, says) in [
      ("http://a b/", "its host name contains a space"), ("http://a$b/", "its host \"a$b\" is invalid: bad hostname"),
      ("http://me:secret@a,b/?token=secret", "its host \"a,b\" is invalid"),
      ("shop.example", "put http:// or https://"),
    ] {
      let flaw = try #require(throws: URLParseError.self) { try WebURL(text) }
      #expect(flaw.text.contains(says) && !flaw.text.contains("secret"), "\(flaw.text)")
    }
  }

  @Test("IDNA cannot turn a part of the host into a delimiter", arguments: ["／", "＠", "：8", "？", "＃", "％2F"])
  func delimiters(text: String) {
    #expect(throws: URLParseError.self) { try WebURL("http://a.example\(text)b.example/") }
  }

  @Test("a URL keeps its user name and password, percent-encoded so that it parses again")
  func credentials() throws {
    let url = try WebURL("http://ann:p@ss wörd@shop.example/x")
    #expect(url.text == "http://ann:p%40ss%20w%C3%B6rd@shop.example/x")
    #expect(url.textWithoutCredentials == "http://shop.example/x" && url.authority == "shop.example:80")
    #expect(try WebURL(url.text) == url)
  }

  @Test(
    "a proxy URL without a port gets libcurl's default port",
    arguments: [
      ("http://127.0.0.1", "http://127.0.0.1:1080"), ("proxy.example", "http://proxy.example:1080"),
      ("proxy.example:3128/", "http://proxy.example:3128"), ("https://Proxy.example/", "https://proxy.example:443"),
      ("socks5h://ann:secret@[::1]", "socks5h://ann:secret@[::1]:1080"), ("http://proxy:80", "http://proxy:80"),
    ])
  func proxies(text: String, dialled: String) throws {
    #expect(try ProxyURL(text).text == dialled)
    #expect(throws: URLParseError.self) { try ProxyURL("socks5://127.0.0.1") }
    #expect(throws: URLParseError.self) { try ProxyURL("http://ann:p@ss:/#1@127.0.0.1:3128") }
  }
}
