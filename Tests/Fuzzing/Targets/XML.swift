import Tables
import XML

/// Fuzzes the XML scanner and the sitemap reader. The outcome must not depend on how the input is chunked, and the
/// decoded text must never be longer than the input.
func fuzzXML(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  let whole = events([bytes])
  let urls = sitemap([bytes])
  let afterDoctype = events([bytes], skipsDoctype: true)
  for cut in [Chunking.uneven, .single] {
    require(events(cut.chunks(bytes)) == whole, "pieces give other events")
    require(events(cut.chunks(bytes), skipsDoctype: true) == afterDoctype, "pieces give another end of the DOCTYPE")
    require(sitemap(cut.chunks(bytes)) == urls, "pieces give other URLs")
  }
  var size = 0
  for event in (try? afterDoctype.get()) ?? [] {
    if case .text(let text) = event { size += text.count }
    if case .start(let tag) = event { size += (try? tag.attribute("r"))?.unicodeScalars.count ?? 0 }
  }
  require(size <= bytes.count, "\(bytes.count) bytes expand to \(size)")
  return 0
}

private func events(_ pieces: [[UInt8]], skipsDoctype: Bool = false) -> Result<[XMLScanner.Event], XMLError> {
  Result { () throws(XMLError) in
    var scanner = XMLScanner(skipsDoctype: skipsDoctype)
    var events = [XMLScanner.Event]()
    for piece in pieces {
      scanner.append(piece)
      while let event = try scanner.next() { events.append(event) }
    }
    try scanner.end()
    return events
  }
}

private func sitemap(_ pieces: [[UInt8]]) -> Result<[UInt8], TableError> {
  Result { () throws(TableError) in
    var reader = SitemapReader()
    var text = [UInt8]()
    for piece in pieces { text += try reader.read(piece) }
    try reader.end()
    return text
  }
}
