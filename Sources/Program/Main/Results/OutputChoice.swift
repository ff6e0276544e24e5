import Flags

/// Where results go and in which form: `--output`, `--columns` and their kind, for every command that writes results.
struct OutputChoice: Equatable {
  /// nil where the person named none; `-` is standard output.
  let path: String?
  let format: ResultFormat
  /// nil for all fields.
  let columns: [String]?
  /// Leaves out each `CrawlSetup`.
  var isCrawl = false
  /// The members of `meta` come first, and the rows are in input order.
  let keepsColumns: Bool
  /// One JSON array instead of a value per line.
  let isArray: Bool
  /// Nil if each result is a row.
  let split: ResultSplit?
  /// The members of the value, or of each item, that `--extract` fills.
  let extracted: [String]
  let hasMarkdown: Bool

  static let flags = [
    Flag(
      "output", .value("FILE"), "write the results to a .csv, .tsv or .ndjson file; - is standard output",
      short: "o"),
    Flag("columns", .list("FIELD"), "only these fields of each result, such as id,value.status,error.code"),
    Flag("rows", .value("POINTER"), "one row for each element at /data in each response; / is the whole body"),
    Flag("csv", .toggle, "write the results as CSV, regardless of the file name"),
    Flag("semicolons", .toggle, "CSV for a spreadsheet that writes 1,5: semicolons between cells, decimal commas"),
  ]

  static var names: [String] { flags.map(\.name) }

  /// - Parameter isJob: for `run`. The released commands write JSON Lines also to a file named `.json`.
  init(_ flags: ScannedFlags, keepsColumns: Bool = false, isJob: Bool = false) throws(UsageError) {
    (path, self.keepsColumns) = (flags.text("output"), keepsColumns)
    if let path, path != "-", !flags.has("csv"), !flags.has("semicolons"),
      let refusal = ResultFormat.refusal(ofFileName: path)
    {
      throw flags.error("output", "'\(Table.printable(path))': \(refusal)")
    }
    format =
      flags.has("semicolons")
      ? .semicolons : flags.has("csv") ? .csv : path.flatMap(ResultFormat.init(fileName:)) ?? .lines
    let names = flags.texts("columns").map { String($0.trimmed) }.filter { !$0.isEmpty }
    split = try Self.split(flags)
    for name in names where split == nil {
      if let problem = ResultField.problem(of: name) { throw flags.error("columns", Table.printable(problem)) }
    }
    extracted =
      flags.isDeclared("extract") ? flags.texts("extract").map { String($0.prefix { !"=[".contains($0) }) } : []
    hasMarkdown = flags.isDeclared("markdown") && ExtractFlag.wantsMarkdown(flags)
    columns = names.isEmpty ? nil : names
    isArray = isJob && format == .lines && path?.lowercased().hasSuffix(".json") == true
  }

  private static func split(_ flags: ScannedFlags) throws(UsageError) -> ResultSplit? {
    let isSelected = flags.isDeclared("each") && flags.has("each")
    guard isSelected || flags.isDeclared("items") && flags.has("items") else {
      return try flags.pointer("rows").map(ResultSplit.elements)
    }
    guard !flags.has("rows") else {
      throw flags.error("rows", "cannot be combined with --\(isSelected ? "each" : "items"), which makes the rows")
    }
    return .items(isSelected ? flags.text("each") : nil)
  }

  /// Whether the user has asked for the bodies of responses, or for parts of them.
  var namesResponseBody: Bool {
    let paths = (columns ?? []).map { $0.split(separator: ".") }.filter { $0.first == "value" }
    return split != nil || paths.contains { $0.count == 1 || ["body", "body_base64", "json"].contains($0[1]) }
  }

  /// Rows keep the order of the input, so that repeating a job gives the same file.
  var needsInputOrder: Bool { keepsColumns || split != nil && path ?? "-" != "-" }

  /// A file is opened by double-clicking it, and what comes through a pipe is read by a program, for which a mark would
  /// be part of the first heading.
  var hasByteOrderMark: Bool { [.csv, .semicolons].contains(format) && path ?? "-" != "-" }

  /// For a file whose name promises something else.
  var formatNote: String? {
    guard let path, !isArray, format == .lines, path.lowercased().hasSuffix(".json") else { return nil }
    return "\(Table.printable(path)) gets JSON Lines (NDJSON), one result per line; `jq -s` makes one array of them"
  }

  var rows: ResultRows { ResultRows(format, columns: columns, hasMark: hasByteOrderMark, keepsColumns: keepsColumns) }
}

extension String {
  fileprivate var trimmed: Substring {
    let start = drop { $0 == " " }
    return start.prefix(upTo: start.lastIndex { $0 != " " }.map(start.index(after:)) ?? start.startIndex)
  }
}
