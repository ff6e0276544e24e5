import Clockwork
import Flags
import Job

/// Parses `--output`, `--columns` and the related flags into an `OutputChoice`: the destination, format and columns of
/// the results. Every command that writes results uses these flags.
extension OutputChoice {
  static let flags = [
    Flag(
      "output", .value("FILE"), "write the results to a .csv, .tsv or .ndjson file; - is standard output",
      short: "o"),
    Flag("columns", .list("FIELD"), "only these fields of each result, such as id,value.status,error.code"),
    Flag("rows", .value("POINTER"), "one row for each element at /data in each response; / is the whole body"),
    Flag("csv", .boolean, "write the results as CSV, regardless of the file name"),
    Flag("semicolons", .boolean, "CSV for a spreadsheet that writes 1,5: semicolons between cells, decimal commas"),
  ]

  /// The names of `flags`.
  static var names: [String] { flags.map(\.name) }

  /// - Parameters:
  ///   - keepsColumns: whether the output starts with the cells of each task's input row.
  ///   - isJob: true for `run`, which writes a JSON array to a `.json` file. For backward compatibility, other commands
  ///     write JSON Lines even to such a file.
  init(_ flags: ScannedFlags, keepsColumns: Bool = false, isJob: Bool = false) throws(UsageError) {
    self.init()
    path = flags.text("output")
    self.keepsColumns = keepsColumns
    // Reject a file name that implies an unsupported format, such as `.xlsx` or `.gz`, unless a flag sets the format.
    if let path, path != "-", !flags.has("csv"), !flags.has("semicolons"),
      let refusal = ResultFormat.refusal(ofFileName: path)
    {
      throw flags.error("output", "'\(path.printable)': \(refusal)")
    }
    // `--semicolons` takes precedence over `--csv`, and both over the file's extension. The default is JSON Lines.
    format =
      flags.has("semicolons")
      ? .semicolons : flags.has("csv") ? .csv : path.flatMap(ResultFormat.init(fileName:)) ?? .lines
    let names = flags.values("columns").map { String($0.trimmed) }.filter { !$0.isEmpty }
    split = try Self.split(flags)
    // Validate the column names as fields of a result. If a result is split into rows, they name fields of those rows
    // instead, which can be anything.
    for name in names where split == nil {
      if let problem = ResultField.problem(of: name) { throw flags.error("columns", problem.printable) }
    }
    // Collect the names of the `--extract` fields: the NAME of `NAME=SELECTOR` or `NAME[]=SELECTOR`. Not every command
    // has this flag, and `isDeclared` tests whether the current one does.
    extracted =
      flags.isDeclared("extract") ? flags.values("extract").map { String($0.prefix { !"=[".contains($0) }) } : []
    hasMarkdown = flags.isDeclared("markdown") && ExtractFlag.wantsMarkdown(flags)
    columns = names.isEmpty ? nil : names
    isArray = isJob && format == .lines && path?.lowercased().hasSuffix(".json") == true
  }

  /// Returns how one result is split into several output rows, or nil if it is not split. `--rows` makes a row of each
  /// element of a JSON array. `--each` makes a row of each element that a CSS selector matched, and `--items` does the
  /// same in a command that does not know the selector.
  private static func split(_ flags: ScannedFlags) throws(UsageError) -> ResultSplit? {
    let hasEach = flags.isDeclared("each") && flags.has("each")
    guard hasEach || flags.isDeclared("items") && flags.has("items") else {
      return try flags.pointer("rows").map(ResultSplit.elements)
    }
    guard !flags.has("rows") else {
      throw flags.error("rows", "cannot be combined with --\(hasEach ? "each" : "items"), which makes the rows")
    }
    return .items(hasEach ? flags.text("each") : nil)
  }
}

extension OutputFile {
  /// Opens the output file that `flag` names, and reports a failure as a usage error. The file must differ from
  /// `input`.
  convenience init(_ path: String, flag: String = "output", distinctFrom input: InputFile? = nil) throws(UsageError) {
    do { try self.init(path: path, input: input) } catch {
      throw UsageError(origin: "flag --\(flag)", reason: "\(error)")
    }
  }
}

extension String {
  fileprivate var trimmed: Substring {
    let start = drop { $0 == " " }
    return start.prefix(upTo: start.lastIndex { $0 != " " }.map(start.index(after:)) ?? start.startIndex)
  }
}
