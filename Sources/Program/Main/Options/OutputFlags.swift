import Clockwork
import Flags
import Job
import Pagination

extension AnyFlag {
  static let output = Flag(
    "output", .value("FILE"), "write the results to a .csv, .tsv or .ndjson file; - is standard output", short: "o",
    group: .common, rank: 1, env: .read)
  static let columns = Flag(
    "columns", .list("FIELD"), "only these fields of each result, such as id,value.status,error.code", group: .common,
    rank: 7, env: .read)
  static let rows = Flag(
    "rows", .value("POINTER", parse: PagePointer.init),
    "one row for each element at /data in each response; / is the whole body", group: .pagination, env: .read)
  static let csv = Flag(
    "csv", .boolean, "write the results as CSV, regardless of the file name", group: .output, rank: 4, env: .read)
  static let semicolons = Flag(
    "semicolons", .boolean, "CSV for a spreadsheet that writes 1,5: semicolons between cells, decimal commas",
    group: .output, rank: 5, env: .read)
  static let items = Flag("items", .boolean, "one row for each item of a batch with --each", env: .ignored)
}

/// Parses `--output`, `--columns` and the related flags into an `OutputChoice`: the destination, format and columns of
/// the results. Every command that writes results uses these flags.
extension OutputChoice {
  static let flags: [AnyFlag] = [.output, .columns, .rows, .csv, .semicolons]

  /// - Parameters:
  ///   - keepsColumns: whether the output starts with the cells of each task's input row.
  ///   - isJob: true for `run`, which writes a JSON array to a `.json` file. For backward compatibility, other commands
  ///     write JSON Lines even to such a file.
  init(_ flags: ScannedFlags, keepsColumns: Bool = false, isJob: Bool = false) throws(UsageError) {
    self.init()
    path = flags.text(.output)
    self.keepsColumns = keepsColumns
    // Reject a file name that implies an unsupported format, such as `.xlsx` or `.gz`, unless a flag sets the format.
    if let path, path != "-", !flags.has(.csv), !flags.has(.semicolons),
      let refusal = ResultFormat.refusal(ofFileName: path)
    {
      throw flags.error(.output, "'\(path.printable)': \(refusal)")
    }
    // `--semicolons` takes precedence over `--csv`, and both over the file's extension. The default is JSON Lines.
    format =
      flags.has(.semicolons)
      ? .semicolons : flags.has(.csv) ? .csv : path.flatMap(ResultFormat.init(fileName:)) ?? .lines
    split = try Self.split(flags)
    try select(columns: flags.values(.columns), flags)
    // A list's name ends in `[]`.
    extracted = try flags[.extract].map { String($0.name.prefix { $0 != "[" }) }
    hasMarkdown = ExtractFlag.wantsMarkdown(flags)
    isArray = isJob && format == .lines && path?.lowercased().hasSuffix(".json") == true
  }

  /// Validates the column names as fields of a result. If a result is split into rows, they name fields of those rows
  /// instead, which can be anything.
  mutating func select(columns texts: [String], _ flags: ScannedFlags) throws(UsageError) {
    let names = texts.map { String($0.trimmed) }.filter { !$0.isEmpty }
    for name in names where split == nil {
      if let problem = ResultField.problem(of: name) { throw flags.error(.columns, problem.printable) }
    }
    columns = names.isEmpty ? nil : names
  }

  /// Returns how one result is split into several output rows, or nil if it is not split. `--rows` makes a row of each
  /// element of a JSON array. `--each` makes a row of each element that a CSS selector matched, and `--items` does the
  /// same in a command that does not know the selector.
  private static func split(_ flags: ScannedFlags) throws(UsageError) -> ResultSplit? {
    guard let flag = [AnyFlag.each, .items].first(where: flags.has) else {
      return try flags[.rows].map(ResultSplit.elements)
    }
    try flags.refuse([.rows], "cannot be combined with --\(flag.name), which makes the rows")
    return .items(flags.text(.each))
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
