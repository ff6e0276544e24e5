import Clockwork

/// The destination and the format of a command's results.
package struct OutputChoice: Equatable, Sendable {
  /// Nil if the user has not named an output; `-` is standard output.
  package var path: String?
  package var format = ResultFormat.lines
  /// Nil for all fields.
  package var columns: [String]?
  /// Whether the results are a crawl's. The output then omits helper tasks, such as reading robots.txt (`CrawlSetup`).
  package var isCrawl = false
  /// Whether the results are those of `crawl FILE`, which crawls one site per input row. Each row of `--each` then gets
  /// the column `meta.site`.
  package var hasSites = false
  /// Whether the output keeps the input's columns, which are the members of `meta`. They come first, and the rows are
  /// in input order.
  package var keepsColumns = false
  /// The output is one JSON array instead of a value per line.
  package var isArray = false
  /// How `--rows` or `--each` splits a result into several rows; nil if each result is one row.
  package var split: ResultSplit?
  /// The members of the value, or of each item, that `--extract` fills.
  package var extracted: [String] = []
  package var hasMarkdown = false
  /// Whether each result's value reports how the page differs from its cached version.
  package var hasChanges = false

  package init() {}

  /// Whether the user has asked for the bodies of responses, or for parts of them.
  package var namesResponseBody: Bool {
    let paths = (columns ?? []).map { $0.split(separator: ".") }.filter { $0.first == "value" }
    return split != nil || paths.contains { $0.count == 1 || ["body", "body_base64", "json"].contains($0[1]) }
  }

  /// Whether rows must keep the order of the input, so that repeating a job gives the same file. That applies if the
  /// input's columns are kept, except in `crawl FILE`, and if split results go to a file (a `path` other than nil or
  /// `-`).
  package var needsInputOrder: Bool { keepsColumns && !hasSites || split != nil && path ?? "-" != "-" }

  /// A spreadsheet needs a byte order mark in a file. A program that reads a pipe would treat the mark as part of the
  /// first heading.
  package var hasByteOrderMark: Bool { [.csv, .semicolons].contains(format) && path ?? "-" != "-" }

  /// The message for a file whose extension suggests another format.
  package var formatNote: String? {
    guard let path, !isArray, format == .lines, path.lowercased().hasSuffix(".json") else { return nil }
    return "\(path.printable) gets JSON Lines (NDJSON), one result per line; `jq -s` makes one array of them"
  }

  var rows: ResultRows {
    ResultRows(
      format, columns: columns, hasByteOrderMark: hasByteOrderMark, keepsColumns: keepsColumns, hasSites: hasSites)
  }
}
