import Charsets
import Flags
import JSON
import Job
import Loop
import Tables

extension AnyFlag {
  static let template = Flag(
    "template", .value("JSON|FILE", parse: SourcePlan.templateJSON),
    "the task for each row of FILE, with placeholders like {{Heading}} or {{3}}", group: .input, rank: 2, env: .read)
  /// Users are likely to have set `IGNAREO_URL` to the address of a cluster.
  static let url = Flag(
    "url", .value("TEMPLATE"), "short for --task http --arg url=TEMPLATE: 'https://api.example/items/{{id}}'",
    shorthandFor: "arg", group: .input, rank: 1, env: .ignored)
  static let task = Flag(
    "task", .value("TYPE"), "instead of a template: the task's type; without FILE, one task is sent", group: .input,
    rank: 4, env: .read)
  static let arg = Flag(
    "arg", .pairs, "with --url, --task or --format tasks: an argument; numbers, true, false, {…} and […] are JSON",
    group: .input, rank: 5, env: .read)
  static let format = Flag(
    "format", .choice("F", of: FileFormat.self), "input format: auto (default), tasks, urls, csv, tsv or rows (JSON)",
    group: .input, rank: 6, env: .read)
  static let noHeadings = Flag(
    "no-headings", .boolean, "the table has no header row; its columns are {{1}}, {{2}} and so on", group: .input,
    env: .read)
  static let sheet = Flag(
    "sheet", .value("NAME"), "the worksheet of an .xlsx file (default: the first visible one)", group: .input, rank: 7,
    env: .read)
  static let encoding = Flag(
    "encoding", .value("E", parse: SourcePlan.decoder),
    "character encoding of FILE, such as windows-1250 (default: auto-detect)", group: .input, env: .read)
  static let dryRun = Flag(
    "dry-run", .boolean, "print the first tasks and the plan, and send nothing", group: .common, env: .read)
  static let keepColumns = Flag(
    "keep-columns", .boolean, "put the input's columns first in the output, and its rows in input order",
    group: .output, rank: 3, env: .read)
  static let skipInvalid = Flag(
    "skip-invalid", .boolean, "give each invalid line an error result instead of refusing the input", group: .input,
    env: .read)
}

/// The parsed input options of a command: where the input comes from (a file, URL operands or flags), and how its rows
/// become tasks.
///
/// A template is a task with `{{placeholders}}` that each row fills in. Rows can instead become the items of a pool, a
/// list on the coordinator from which tasks take values.
struct SourcePlan: Sendable {
  /// The input operand; nil if the flags alone define a single task.
  let file: String?
  /// The template, or the single task if there is no `file`.
  private(set) var task: JSONValue?
  /// URL operands, which are used instead of a file.
  private(set) var urls: [String] = []
  /// The options for converting the input into tasks.
  private(set) var conversionOptions = TaskMaker.Options()
  let isDryRun: Bool
  /// Converts the file from its `--encoding`; nil if the encoding is detected automatically.
  private var decoder: CharsetStream?

  /// The flags that control how an input file is read.
  static let fileFlags: [AnyFlag] = [.format, .noHeadings, .sheet, .encoding]
  static let flags: [AnyFlag] = [.template, .url, .task, .arg] + fileFlags + [.dryRun]

  /// - Parameters:
  ///   - file: the operand, if there is one.
  ///   - request: the request flags, if the command has them.
  ///   - makesItems: whether rows become pool items instead of tasks.
  init(_ flags: ScannedFlags, file: String?, request: RequestFlags? = nil, makesItems: Bool = false) throws(UsageError)
  {
    self.file = file
    isDryRun = flags.has(.dryRun)
    try readFileFlags(flags)
    let template = try Self.template(flags, request)
    let isCurl = request?.template != nil
    // Without a file, `--url`, `--task` or `--curl` can define a single task, but `--template` needs rows.
    guard file != nil || template != nil && !flags.has(.template) else {
      throw UsageError(origin: "FILE", reason: "is missing")
    }
    if file == nil, template?.needsRows == true {
      // Attribute the error to the flag that contains the placeholder.
      let flag: AnyFlag = isCurl ? .curl : flags.text(.url)?.contains("{{") == true ? .url : .arg
      throw flags.error(flag, "has a {{placeholder}}, but there is no FILE with rows to fill it")
    }
    if conversionOptions.format == .tasks, template != nil {
      throw flags.error(.format, "tasks cannot be used with --template, --url or --task: they are already complete")
    }
    // A `--curl` template escapes literal braces as `\{{`. Unescape them here, because without rows there is no
    // template expansion to do so.
    task = template.map {
      isCurl ? JSONValue(trusted: Array($0.task.text.replacing(#"\\{{"#, with: "{{").utf8)[...]) : $0.task
    }
    conversionOptions.template = file == nil ? nil : template
    conversionOptions.makesItems = makesItems
  }

  /// For `submit` and `run`, whose operands are one file or any number of URLs.
  init(_ flags: ScannedFlags, request: RequestFlags) throws(UsageError) {
    try CurlHints.checkJSON(flags)
    let areURLs = !flags.operands.isEmpty && flags.operands.allSatisfy(Self.isURL)
    if flags.operands.count == 2, !areURLs, let url = flags.operands.first(where: Self.isURL).map(Table.printable) {
      throw UsageError(
        origin: "'\(url)'", reason: "one operand too many; to request it for each row, pass --url '\(url)'")
    }
    if !areURLs { try flags.expectOperands(atMost: 1) }
    try self.init(flags, file: flags.operands.first.flatMap { $0.isEmpty ? nil : $0 }, request: request)
    apply(request, urls: areURLs ? flags.operands : [], flags)
    // With `--format tasks`, each `--arg` is a default for the tasks' arguments.
    for (key, text) in try flags[.format] == .tasks ? try flags[.arg] : [] {
      let arguments = (conversionOptions.defaults?["args"] ?? .null).setting(
        key, to: SampleTick.inserted(into: Self.httpArgument(key, text), for: flags))
      conversionOptions.defaults = (conversionOptions.defaults ?? .null).setting("args", to: arguments)
    }
  }

  /// For a crawl. One from URLs ignores the file flags, whose variables are meant for other commands.
  init(_ flags: ScannedFlags, from start: CrawlStart, task: JSONValue, request: RequestFlags) throws(UsageError) {
    file = start.urls.first ?? flags.operands.first
    isDryRun = flags.has(.dryRun)
    if start.isFile { try readFileFlags(flags) }
    self.task = task
    conversionOptions.template = try Self.template(task, flags.has(.url) ? .url : .pageArg, flags)
    conversionOptions.listsSites = start.isFile
    // The task lists the other start URLs.
    apply(request, urls: Array(start.urls.prefix(1)), flags)
  }

  private mutating func readFileFlags(_ flags: ScannedFlags) throws(UsageError) {
    conversionOptions.format = try flags[.format] ?? .auto
    conversionOptions.sheet = flags.text(.sheet)
    conversionOptions.hasNoHeadings = flags.has(.noHeadings)
    conversionOptions.skipsInvalid = flags.has(.skipInvalid)
    conversionOptions.keepsColumns = flags.has(.keepColumns) || flags.has(.keepSiteColumns)
    decoder = try flags[.encoding]
  }

  private mutating func apply(_ request: RequestFlags, urls: [String], _ flags: ScannedFlags) {
    self.urls = urls
    if !urls.isEmpty { conversionOptions.format = .urls }
    conversionOptions.defaults = request.defaults.map { SampleTick.inserted(into: $0, for: flags) }
    conversionOptions.overrides = request.overrides.map { SampleTick.inserted(into: $0, for: flags) }
    guard request.save?.location != nil else { return }
    conversionOptions.overrides = JobCredentials(request.overrides, self, flags).addingJobArgument(request.overrides)
  }

  private static func isURL(_ operand: String) -> Bool { operand.contains("://") && !Directory.exists(operand) }

  /// Sets an argument on every `http` task, replacing any existing value.
  mutating func override(_ name: String, with value: JSONValue) {
    let arguments = (conversionOptions.overrides?["args"] ?? .null).setting(name, to: value)
    conversionOptions.overrides = (conversionOptions.overrides ?? .null).setting("args", to: arguments)
  }

  /// Opens the input: the URL operands as lines, or else the file, or else the single task that the flags define.
  func input() throws(UsageError) -> InputFile {
    if !urls.isEmpty { return InputFile(holding: urls.map { $0 + "\n" }.joined().utf8, name: "the command line") }
    if let file { return try InputFile(file, decoder: decoder) }
    return InputFile(holding: (task?.line ?? "").utf8, name: "the command line")
  }

  /// Returns nil for Unicode encodings, which are detected automatically.
  fileprivate static func decoder(_ name: String) throws(UsageError) -> CharsetStream? {
    guard let charset = Charset(label: Array(name.utf8)[...]) else {
      throw UsageError("'\(name)' is not a known encoding; use utf-8, \(InputEncoding.common.joined(separator: ", "))")
    }
    if let stream = CharsetStream(charset) { return stream }
    guard case .multiByte = charset else { return nil }
    throw UsageError("this system lacks the C library's table for \(name) (libc-gconv-modules-extra)")
  }

  /// Builds the template from `--curl`, from `--template`, or from `--url`, `--task` and `--arg`. Returns nil if the
  /// flags define no task.
  private static func template(_ flags: ScannedFlags, _ request: RequestFlags?) throws(UsageError) -> RowTemplate? {
    if let curl = request?.template {
      try flags.refuse([.template, .task], "cannot be used with --curl, which defines the task")
      let arguments = try flags[.arg].reduce(curl["args"]) { $0?.setting($1.key, to: httpArgument($1.key, $1.value)) }
      return try template(curl.setting("args", to: arguments), .curl, flags)
    }
    if flags.has(.template) {
      try flags.refuse([.url, .task, .arg], "cannot be used with --template, which defines the whole task")
    }
    if let json = try flags[.template] { return try template(json, .template, flags) }
    let arguments = try flags[.arg]
    guard let type = try type(flags, hasURL: arguments.contains { $0.key == "url" }) else {
      // With `--format tasks`, commands that have the request flags accept `--arg` values as defaults.
      guard arguments.isEmpty || flags.text(.format) == "tasks" && request != nil else {
        throw flags.error(.arg, "needs --task with the type of the task, such as http, or else --url")
      }
      return nil
    }
    let value = JSONValue.object { task in
      task.member("task", type)
      task.object("args") { args in
        for (key, text) in arguments { args.member(key, type == "http" ? httpArgument(key, text) : argument(text)) }
      }
    }
    return try template(value, flags.has(.task) ? .task : flags.has(.url) ? .url : .arg, flags)
  }

  /// Returns the task type that the flags select; nil if they define no task.
  private static func type(_ flags: ScannedFlags, hasURL: Bool) throws(UsageError) -> String? {
    guard flags.has(.url) else {
      return flags.text(.task) ?? (hasURL && flags.text(.format) != "tasks" ? "http" : nil)
    }
    if flags.isOnCommandLine(.task), flags.text(.task) != "http" {
      throw flags.error(.url, "makes http tasks; for another type, write --arg url=TEMPLATE")
    }
    return "http"
  }

  /// Parses `value` as a template, and attributes any error to `flag`.
  private static func template(_ value: JSONValue, _ flag: AnyFlag, _ flags: ScannedFlags) throws(UsageError)
    -> RowTemplate
  {
    do throws(TableError) { return try RowTemplate(SampleTick.inserted(into: value, for: flags)) } catch {
      throw flags.error(flag, error.text)
    }
  }

  /// Parses the value of an `--arg` as JSON if it is a number, Boolean, array or object. Anything else stays a literal
  /// string, including `null` and `"text"` with its quotes.
  static func argument(_ text: String) -> JSONValue {
    guard let value = try? JSONValue.parse(text), value.kind != .null, value.kind != .string else {
      return .string(text)
    }
    return value
  }

  /// Like `argument(_:)`, but keeps `http_version` a string even if it looks like a number.
  static func httpArgument(_ name: String, _ text: String) -> JSONValue {
    name == "http_version" ? .string(text) : argument(text)
  }

  /// Parses the value of `--template`, which is either JSON or the path of a JSON file.
  fileprivate static func templateJSON(_ text: String) throws(UsageError) -> JSONValue {
    let isJSON = text.contains("{") || text.contains("\n")
    let bytes = isJSON ? Array(text.utf8) : try contents(of: text)
    do throws(JSONError) { return try JSONValue.parse(bytes) } catch {
      let hint = isJSON ? ". If the shell strips the quotes, put the template in a file and pass its path" : ""
      throw UsageError("is not valid JSON: \(error.position(in: bytes)): \(error.message)\(hint)")
    }
  }

  private static func contents(of path: String) throws(UsageError) -> [UInt8] {
    try TemplateFile.read(path) { cause, _ in
      UsageError("'\(path)' is neither a JSON object nor a readable file: \(cause)")
    }
  }
}

extension InputFile {
  /// Opens the operand FILE.
  convenience init(_ path: String, decoder: CharsetStream? = nil) throws(UsageError) {
    do { try self.init(path: path, decoder: decoder) } catch {
      let hint = path.contains("://") ? ". For one URL: --url \(Table.printable(path))" : ""
      throw UsageError(
        origin: "FILE", reason: "'\(Table.printable(path))' cannot be read: \(error.systemMessage)\(hint)")
    }
  }
}
