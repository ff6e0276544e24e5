internal import JSON

/// The type of a file, as detected from its first bytes (content sniffing).
enum FileKind {
  case empty, html, gzip, text
  /// An image, a document, an archive or any other binary file.
  case media

  /// The magic numbers of JPEG, PNG, PDF and GIF.
  private static let signatures =
    [[0xFF, 0xD8, 0xFF], [0x89] + "PNG".utf8] + ["%PDF-", "GIF8"].map { Array($0.utf8) }
  /// The opening tags that identify HTML.
  private static let tags = "!doctype html,html,head,body,script,meta,title,form,div,h1,p".split(separator: ",")
    .map { Array("<\($0)".utf8) }

  init(_ firstBytes: [UInt8]) {
    // Skip leading whitespace and a UTF-8 byte order mark, and convert ASCII letters to lowercase.
    let text = firstBytes.drop { $0 <= 0x20 || [0xEF, 0xBB, 0xBF].contains($0) }.map {
      $0 &- 0x41 < 26 ? $0 | 0x20 : $0
    }
    let root = Self.skippingProlog(text[...])
    // Whether the document's first tag is `tag`, and not just a tag whose name starts the same way.
    func opens(_ tag: [UInt8]) -> Bool {
      root.starts(with: tag) && root.dropFirst(tag.count).prefix(1).allSatisfy { $0 <= 0x20 || $0 == UInt8(ascii: ">") }
    }
    // 0x1F 0x8B is the magic number of gzip. Text contains no control character below the tab (0x09).
    self =
      if firstBytes.isEmpty {
        .empty
      } else if firstBytes.starts(with: [0x1F, 0x8B]) {
        .gzip
      } else if Self.tags.contains(where: opens) {
        .html
      } else if firstBytes.contains(where: { $0 < 0x09 }) || Self.signatures.contains(where: firstBytes.starts)
        || opens(Array("<svg".utf8))
      {
        .media
      } else {
        .text
      }
  }

  /// Drops a leading XML declaration and leading comments.
  private static func skippingProlog(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var remaining = text
    while let (_, close) = [("<?", "?>"), ("<!--", "-->")].first(where: { remaining.starts(with: $0.0.utf8) }),
      let end = remaining.firstMatch(of: Array(close.utf8))
    {
      remaining = remaining[(end + close.utf8.count)...].drop { $0 <= 0x20 }
    }
    return remaining
  }
}
