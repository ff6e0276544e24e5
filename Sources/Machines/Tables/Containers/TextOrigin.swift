/// Where the text that `TaskMaker` reads comes from.
///
/// Sheets and sitemaps are converted to CSV in UTF-8, one record for each row or `<url>`. Nothing about that CSV is
/// guessed, and its cells are taken verbatim.
package enum TextOrigin: Sendable {
  case file, sheet, sitemap

  /// What the user counts to find a record.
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
