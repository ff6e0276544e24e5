import Testing
import XML

struct SitemapScannerTests {
  private func locations(_ text: String, pieceBytes: Int = 1 << 20) throws -> [String] {
    var scanner = SitemapScanner()
    var locations = [String]()
    var bytes = Array(text.utf8)[...]
    while !bytes.isEmpty {
      scanner.append(Array(bytes.prefix(pieceBytes)))
      bytes = bytes.dropFirst(pieceBytes)
      while let location = try scanner.next() { locations.append(String(decoding: location, as: UTF8.self)) }
    }
    try scanner.end()
    return locations
  }

  @Test(arguments: [1, 7, 1_000])
  func piecesOfAnySizeGiveTheSameLocations(pieceBytes: Int) throws {
    let text = """
      <?xml version="1.0"?><!-- a > b --><s:urlset xmlns:s="x>y">
      <s:url><image:loc>/image</image:loc><s:loc>/a?b&amp;c&d&#x21;</s:loc></s:url>
      <s:url/><s:url><s:loc><![CDATA[/<b>]]></s:loc></s:url></s:urlset>
      """
    #expect(try locations(text, pieceBytes: pieceBytes) == ["/a?b&c&d!", "", "/<b>"])
  }

  @Test(arguments: [
    ("<!DOCTYPE urlset><urlset/>", "DTD"), ("<feed/>", "not a sitemap"), ("<urlset><url></urlset>", "no start tag"),
    ("<urlset>", "ends before"), ("<urlset/><urlset/>", "several root"),
  ])
  func anErrorNamesItsCause(text: String, cause: String) {
    let error = #expect(throws: XMLError.self) { try locations(text) }
    #expect(error?.message.contains(cause) == true)
  }
}
