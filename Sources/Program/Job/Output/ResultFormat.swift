/// The file format in which results are written.
package enum ResultFormat: Equatable, Sendable {
  /// NDJSON: one JSON object per line.
  case lines
  /// RFC 4180, with a row of headings.
  case csv
  /// Like `csv`, but separated by tabs.
  case tsv
  /// Like `csv`, but separated by semicolons and with decimal commas, as spreadsheets expect in locales that use a
  /// decimal comma.
  case semicolons

  /// Infers the format from the file's extension; nil if the extension is unknown.
  package init?(fileName: String) {
    let name = fileName.lowercased()
    if name.hasSuffix(".csv") {
      self = .csv
    } else if name.hasSuffix(".tsv") || name.hasSuffix(".tab") {
      self = .tsv
    } else if [".ndjson", ".jsonl", ".json"].contains(where: name.hasSuffix) {
      self = .lines
    } else {
      return nil
    }
  }

  /// Returns an error message, with an alternative, if the extension names an unsupported format. Without this check,
  /// `results.xlsx` would contain NDJSON.
  package static func refusal(ofFileName fileName: String) -> String? {
    let name = fileName.lowercased()
    if [".xlsx", ".xls", ".ods", ".numbers"].contains(where: name.hasSuffix) {
      return "spreadsheet formats are not supported; use .csv, which every spreadsheet opens"
    }
    if [".gz", ".zip", ".zst", ".xz", ".bz2"].contains(where: name.hasSuffix) {
      return "compressed output is not supported; use a pipe: --output - | gzip > FILE"
    }
    return nil
  }

  /// The byte that separates cells; nil for NDJSON.
  package var delimiter: UInt8? {
    switch self {
    case .lines: nil
    case .csv: UInt8(ascii: ",")
    case .tsv: UInt8(ascii: "\t")
    case .semicolons: UInt8(ascii: ";")
    }
  }
}
