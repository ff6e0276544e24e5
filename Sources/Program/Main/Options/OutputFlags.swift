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

  static var names: [String] { flags.map(\.name) }

  /// - Parameters:
  ///   - keepsColumns: whether the output starts with the cells of each task's input row.
  ///   - isJob: true for `run`, which writes a JSON array to a `.json` file. For backward compatibility, other commands
  ///     write JSON Lines even to such a file.
  init(_ flags: ScannedFlags, keepsColumns: Bool = false, isJob: Bool = false) throws(UsageError) {
    self.init()
    path = flags.text("output")
    self.keepsColumns = keepsColumns
    if let path, path != "-", !flags.has("csv"), !flags.has("semicolons"),
      let refusal = ResultFormat.refusal(ofFileName: path)
    {
      throw flags.error("output", "'\(path.printable)': \(refusal)")
    }
    format =
      flags.has("semicolons")
      ? .semicolons : flags.has("csv") ? .csv : path.flatMap(ResultFormat.init(fileName:)) ?? .lines
    let names = flags.values("columns").map { String($0.trimmed) }.filter { !$0.isEmpty }
    split = try Self.split(flags)
    for name in names where split == nil {
      if let problem = ResultField.problem(of: name) { throw flags.error("columns", problem.printable) }
    }
    // A field's name is the part of `NAME=SELECTOR` or `NAME[]=SELECTOR` before the punctuation.
    extracted =
      flags.isDeclared("extract") ? flags.values("extract").map { String($0.prefix { !"=[".contains($0) }) } : []
    hasMarkdown = flags.isDeclared("markdown") && ExtractFlag.wantsMarkdown(flags)
    columns = names.isEmpty ? nil : names
    isArray = isJob && format == .lines && path?.lowercased().hasSuffix(".json") == true
  }

  /// Returns how `--rows`, `--each` or `--items` splits one result into several output rows; nil if none of them is
  /// set.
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
