import Testing

@testable import Tables

@Suite("Sitemaps") struct SitemapTests {
  private func read(_ xml: String, pieces: Int = 1 << 22) throws(TableError) -> [String] {
    var reader = SitemapReader()
    var text = [UInt8]()
    let bytes = Array(xml.utf8)
    for start in stride(from: 0, to: bytes.count, by: pieces) {
      text += try reader.read(Array(bytes[start...].prefix(pieces)))
    }
    try reader.end()
    return try made(text, order(), origin: .sitemap).lines
  }

  @Test("each loc element gives one URL, however the input is split into chunks", arguments: [1, 7, 4_096])
  func locations(pieces: Int) throws {
    let xml = """
      \u{feff}<?xml version="1.0"?><!-- <url><loc>http://no/</loc></url> -->
      <urlset xmlns="x" a='>'><url><loc>
        http://a/?x=1&amp;y=&#xE9;&z=2,3
      </loc><image:image><image:loc>http://no/</image:loc></image:image><image:loc>http://no/</image:loc></url>
      <url><lastmod/><loc><![CDATA[http://b/?a&amp;]]>b</loc></url></urlset>
      """
    #expect(SitemapReader.isXML(Array(xml.utf8)))
    #expect(urls(try read(xml, pieces: pieces).map(json)) == ["http://a/?x=1&y=é&z=2,3", "http://b/?a&amp;b"])
  }

  @Test(
    "an unreadable sitemap is rejected with the cause",
    arguments: [
      ("<sitemapindex><sitemap><loc>http://a/1.xml</loc></sitemap>", "pass those, such as 'http://a/1.xml'"),
      ("<!DOCTYPE a [<!ENTITY b 'c'>]><urlset/>", "DTD"), ("<rss/>", "not a sitemap"),
      ("<urlset><url><loc>http://a/</loc></url>", "ends before"), ("<urlset><url></urlset>", "matches no start tag"),
      ("<urlset><url><loc>http://a/</loc></url><url/></urlset>", "URL 2: the URL is missing"),
      ("<urlset><url><loc>home</loc></url></urlset>", "URL 1: 'home' is not a valid URL"),
    ])
  func refused(_ xml: String, _ cause: String) {
    #expect(refusal { () throws(TableError) in _ = try read(xml) }.contains(cause))
  }

  @Test("the nesting depth and the size of a token are limited")
  func limits() {
    for (repeated, count, cause) in [("<a>", 64, "64 deep"), ("x", 1 << 20 + 1, "limit of 1 MiB")] {
      let xml = "<urlset>" + String(repeating: repeated, count: count)
      #expect(refusal { () throws(TableError) in _ = try read(xml) }.contains(cause))
    }
  }
}
