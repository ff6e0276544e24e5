import Charsets
import Flags
import JSON
import Job
import Loop
import Tables

/// The parsed input options of a command: where the input comes from (a file, URL operands or flags), and how its rows
/// become tasks.
///
/// A template is a task with `{{placeholders}}` that each row fills in. Rows can instead become the items of a pool, a
/// list on the coordinator from which tasks take values.
struct SourcePlan: Sendable {
  /// The input operand; nil if the flags alone define a single task.
  let file: String?
  /// The template, or the single task if there is no `file`.
  let task: JSONValue?
  /// URL operands, which are used instead of a file.
  private(set) var urls: [String] = []
  /// The options for converting the input into tasks.
  private(set) var conversionOptions: TaskMaker.Options
  let isDryRun: Bool
  /// Converts the file from its `--encoding`; nil if the encoding is detected automatically.
  private let decoder: CharsetStream?

  /// The flags that control how an input file is read.
  static let fileFlags = [
    Flag("format", .value("F"), "input format: auto (default), tasks, urls, csv, tsv or rows (JSON)"),
    Flag(
      "no-headings", .boolean, "the table has no header row; its columns are {{1}}, {{2}} and so on"),
    Flag("sheet", .value("NAME"), "the worksheet of an .xlsx file (default: the first visible one)"),
    Flag("encoding", .value("E"), "character encoding of FILE, such as windows-1250 (default: auto-detect)"),
    Flag("dry-run", .boolean, "print the first tasks and the plan, and send nothing"),
  ]

  static let flags =
    [
      Flag(
        "template", .value("JSON|FILE"), "the task for each row of FILE, with placeholders like {{Heading}} or {{3}}"),
      urlFlag("short for --task http --arg url=TEMPLATE: 'https://api.example/items/{{id}}'"),
      Flag("task", .value("TYPE"), "instead of a template: the task's type; without FILE, one task is sent"),
      Flag(
        "arg", .repeated("K=V"),
        "with --url, --task or --format tasks: an argument; numbers, true, false, {…} and […] are JSON"),
    ] + fileFlags

  /// Creates the `--url` flag. It ignores the environment, because users are likely to have set `IGNAREO_URL` to the
  /// address of a cluster.
  static func urlFlag(_ summary: String) -> Flag {
    Flag("url", .value("TEMPLATE"), summary, readsEnvironment: false, shorthandFor: "arg")
  }

  /// - Parameters:
  ///   - file: the operand, if there is one.
  ///   - curl: the task template built from `--curl`.
  ///   - makesItems: whether rows become pool items instead of tasks. The `pool` command has only the `fileFlags`.
  init(_ flags: ScannedFlags, file: String?, curl: JSONValue? = nil, makesItems: Bool = false) throws(UsageError) {
    var options = TaskMaker.Options()
    options.format = try flags.choice("format", of: FileFormat.self) ?? .auto
    options.sheet = flags.text("sheet")
    options.hasNoHeadings = flags.has("no-headings")
    options.makesItems = makesItems
    options.template = makesItems ? nil : try Self.template(flags, curl: curl)
    // Without a file, `--url`, `--task` or `--curl` can define a single task, but `--template` needs rows.
    guard file != nil || options.template != nil && !flags.has("template") else {
      throw UsageError(origin: "FILE", reason: "is missing")
    }
    if file == nil, options.template?.needsRows == true {
      // Attribute the error to the flag that contains the placeholder.
      let flag = curl != nil ? "curl" : flags.text("url")?.contains("{{") == true ? "url" : "arg"
      throw flags.error(flag, "has a {{placeholder}}, but there is no FILE with rows to fill it")
    }
    if options.format == .tasks, options.template != nil {
      throw flags.error("format", "tasks cannot be used with --template, --url or --task: they are already complete")
    }
    // A `--curl` template escapes literal braces as `\{{`. Unescape them here, because without rows there is no
    // template expansion to do so.
    task = options.template.map {
      curl == nil ? $0.task : JSONValue(trusted: Array($0.task.text.replacing(#"\\{{"#, with: "{{").utf8)[...])
    }
    if file == nil { options.template = nil }
    self.file = file
    self.conversionOptions = options
    isDryRun = flags.has("dry-run")
    decoder = try Self.decoder(flags)
  }

  /// For `submit` and `run`, whose operands are one file or any number of URLs.
  init(_ flags: ScannedFlags, request: RequestFlags, isEmbedded: Bool) throws(UsageError) {
    try CurlHints.checkJSON(flags)
    let areURLs = !flags.operands.isEmpty && flags.operands.allSatisfy(Self.isURL)
    if flags.operands.count == 2, !areURLs, let url = flags.operands.first(where: Self.isURL).map(Table.printable) {
      throw UsageError(
        origin: "'\(url)'", reason: "one operand too many; to request it for each row, pass --url '\(url)'")
    }
    if !areURLs { try flags.expectOperands(atMost: 1) }
    try self.init(flags, file: flags.operands.first.flatMap { $0.isEmpty ? nil : $0 }, curl: request.template)
    conversionOptions.overrides = request.overrides
    conversionOptions.keepsColumns = flags.has("keep-columns")
    if isEmbedded, request.save != nil {
      conversionOptions.overrides = JobCredentials(request.overrides, template: task, flags).addingJobArgument(
        request.overrides)
    }
    conversionOptions.skipsInvalid = flags.has("skip-invalid")
    conversionOptions.defaults = request.defaults
    // With `--format tasks`, each `--arg` is a default for the tasks' arguments.
    for (key, text) in conversionOptions.format == .tasks ? try flags.pairs("arg") : [] {
      let arguments = (conversionOptions.defaults?["args"] ?? .null).setting(key, to: Self.httpArgument(key, text))
      conversionOptions.defaults = (conversionOptions.defaults ?? .null).setting("args", to: arguments)
    }
    if areURLs {
      urls = flags.operands
      conversionOptions.format = .urls
    }
  }

  private static func isURL(_ operand: String) -> Bool { operand.contains("://") && !Directory.exists(operand) }

  /// Sets an argument on every `http` task, replacing any existing value.
  mutating func override(_ name: String, with value: JSONValue) {
    let arguments = (conversionOptions.overrides?["args"] ?? .null).setting(name, to: value)
    conversionOptions.overrides = (conversionOptions.overrides ?? .null).setting("args", to: arguments)
  }

  /// Treats each input row as a site to crawl, for `crawl FILE`.
  mutating func listSites() { conversionOptions.listsSites = true }

  /// Opens the input: the URL operands as lines, or else the file, or else the single task that the flags define.
  func input() throws(UsageError) -> InputFile {
    if !urls.isEmpty { return InputFile(holding: urls.map { $0 + "\n" }.joined().utf8, name: "the command line") }
    if let file { return try InputFile(file, decoder: decoder) }
    return InputFile(holding: (task?.line ?? "").utf8, name: "the command line")
  }

  /// Returns the decoder for `--encoding`; nil without the flag, and for Unicode encodings, which are detected
  /// automatically.
  private static func decoder(_ flags: ScannedFlags) throws(UsageError) -> CharsetStream? {
    guard let name = flags.text("encoding") else { return nil }
    guard let charset = Charset(label: Array(name.utf8)[...]) else {
      let common = InputEncoding.common.joined(separator: ", ")
      throw flags.error("encoding", "'\(Table.printable(name))' is not a known encoding; use utf-8, \(common)")
    }
    if let stream = CharsetStream(charset) { return stream }
    guard case .multiByte = charset else { return nil }
    throw flags.error("encoding", "this system lacks the C library's table for \(name) (libc-gconv-modules-extra)")
  }

  /// Builds the template from `--curl`, from `--template`, or from `--url`, `--task` and `--arg`. Returns nil if the
  /// flags define no task.
  private static func template(_ flags: ScannedFlags, curl: JSONValue?) throws(UsageError) -> RowTemplate? {
    if let curl {
      for flag in ["template", "task"] where flags.has(flag) {
        throw flags.error(flag, "cannot be used with --curl, which defines the task")
      }
      let arguments = try flags.pairs("arg").reduce(curl["args"]) {
        $0?.setting($1.key, to: httpArgument($1.key, $1.value))
      }
      return try template(curl.setting("args", to: arguments), "curl", flags)
    }
    if let text = flags.text("template") {
      for flag in ["url", "task", "arg"] where flags.has(flag) {
        throw flags.error(flag, "cannot be used with --template, which defines the whole task")
      }
      return try template(try templateJSON(text, flags), "template", flags)
    }
    let arguments = try flags.pairs("arg")
    guard let type = try type(flags, hasURL: arguments.contains { $0.key == "url" }) else {
      // With `--format tasks`, commands that have the request flags (such as `--header`) accept `--arg` values as
      // defaults.
      let areDefaults = flags.text("format") == "tasks" && flags.isDeclared("header")
      guard arguments.isEmpty || areDefaults else {
        throw flags.error("arg", "needs --task with the type of the task, such as http, or else --url")
      }
      return nil
    }
    let value = JSONValue.object { task in
      task.member("task", type)
      task.object("args") { args in
        for (key, text) in arguments { args.member(key, type == "http" ? httpArgument(key, text) : argument(text)) }
      }
    }
    // The second argument is the flag that an error message names.
    return try template(value, flags.has("task") ? "task" : flags.has("url") ? "url" : "arg", flags)
  }

  /// Returns the task type that the flags select; nil if they define no task.
  private static func type(_ flags: ScannedFlags, hasURL: Bool) throws(UsageError) -> String? {
    guard flags.has("url") else {
      return flags.text("task") ?? (hasURL && flags.text("format") != "tasks" ? "http" : nil)
    }
    if flags.isOnCommandLine("task"), flags.text("task") != "http" {
      throw flags.error("url", "makes http tasks; for another type, write --arg url=TEMPLATE")
    }
    return "http"
  }

  /// Parses `value` as a template, and attributes any error to `flag`.
  private static func template(
    _ value: JSONValue, _ flag: String, _ flags: ScannedFlags
  ) throws(UsageError) -> RowTemplate {
    do throws(TableError) { return try RowTemplate(value) } catch { throw flags.error(flag, error.text) }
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
  private static func templateJSON(_ text: String, _ flags: ScannedFlags) throws(UsageError) -> JSONValue {
    let isJSON = text.contains("{") || text.contains("\n")
    let bytes = isJSON ? Array(text.utf8) : try contents(of: text, flags)
    do throws(JSONError) { return try JSONValue.parse(bytes) } catch {
      let hint = isJSON ? ". If the shell strips the quotes, put the template in a file and pass its path" : ""
      throw flags.error("template", "is not valid JSON: \(error.position(in: bytes)): \(error.message)\(hint)")
    }
  }

  private static func contents(of path: String, _ flags: ScannedFlags) throws(UsageError) -> [UInt8] {
    try TemplateFile.read(path) { cause, _ in
      flags.error("template", "'\(Table.printable(path))' is neither a JSON object nor a readable file: \(cause)")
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
