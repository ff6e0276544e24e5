/// The source of the text from which tasks are read: a text file, a workbook's sheet or a sitemap.
///
/// Sheets and sitemaps are converted to CSV in UTF-8, with one record for each row or `<url>`. The encoding and
/// separator of that CSV are known and need no detection, and its cells are used verbatim.
package enum TextOrigin: Sendable {
  case file, sheet, sitemap

  /// The word for a record's position in messages, as in "line 3" or "row 3".
  var unit: String {
    switch self {
    case .file: "line"
    case .sheet: "row"
    case .sitemap: "URL"
    }
  }

  /// Appends a cell of the converted CSV.
  static func append(cell: some Sequence<UInt8>, to text: inout [UInt8]) {
    let quote = UInt8(ascii: "\"")
    text.append(quote)
    for byte in cell {
      if byte == quote { text.append(quote) }
      text.append(byte)
    }
    text.append(quote)
  }
}
