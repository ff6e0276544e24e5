import HTTP
import Testing

@Suite struct ReferrerTests {
  private func value(_ source: String, _ target: String, isPrivate: Bool = false) throws -> String? {
    Referrer.value(from: try #require(ParsedURL(source)), to: try #require(ParsedURL(target)), isPrivate: isPrivate)
  }

  @Test(arguments: [
    ("https://ann:pw@a.test/p?q=1#top", "https://a.test/x", "https://a.test/p?q=1"),
    ("http://a.test/p", "http://a.test/x", "http://a.test/p"),
    ("https://ann:pw@a.test/p", "https://b.test/", "https://a.test/"),
    ("https://a.test/p", "https://a.test:8443/", "https://a.test/"),
    ("http://a.test:81/p", "https://a.test/", "http://a.test:81/"),
    ("https://a.test/p", "http://a.test/", nil),
    ("ftp://a.test/p", "http://a.test/", nil),
  ])
  func strictOriginWhenCrossOrigin(_ source: String, _ target: String, _ expected: String?) throws {
    #expect(try value(source, target) == expected)
  }

  @Test func aPrivateOrLongURLIsCutToItsOrigin() throws {
    #expect(try value("http://a.test/p", "http://a.test/", isPrivate: true) == "http://a.test/")
    #expect(try value("http://a.test/" + String(repeating: "p", count: 4_096), "http://a.test/") == "http://a.test/")
  }
}
