/// How results are written, one after the other.
package enum ResultFormat: Equatable, Sendable {
  /// NDJSON: a JSON object a line.
  case lines
  /// RFC 4180, with a row of headings.
  case csv
  /// The same with tabs.
  case tsv
  /// The same with semicolons, and with commas in numbers: how spreadsheets save and read it where people write so.
  case semicolons

  /// What a file's name asks for by its ending; nil where that says nothing.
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

  /// Endings of files that are not written here, and what serves instead: else `results.xlsx` would hold NDJSON.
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

  /// What stands between two cells; nil where there are none.
  package var delimiter: UInt8? {
    switch self {
    case .lines: nil
    case .csv: UInt8(ascii: ",")
    case .tsv: UInt8(ascii: "\t")
    case .semicolons: UInt8(ascii: ";")
    }
  }
}
