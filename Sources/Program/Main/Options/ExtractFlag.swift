import Flags
import JSON

extension AnyFlag {
  static let extract = Flag(
    "extract", .repeated("'NAME=SELECTOR'") { try $0.map(ExtractFlag.field) },
    "a field by CSS selector, instead of the body: 'title=h1::text', or a list: 'links[]=a::attr(href)'",
    group: .common, rank: 5, env: .read)
  static let each = Flag(
    "each", .value("SELECTOR"), "one row for each matching element, with the fields of --extract relative to it",
    group: .common, rank: 6, env: .ignored)
  static let markdown = Flag(
    "markdown", .boolean, "each page's main content as Markdown; with --save DIR/, as .md files instead of the HTML",
    group: .output, rank: 1, env: .ignored)
  static let markdownFrom = Flag(
    "markdown-from", .value("SELECTOR"), "like --markdown, but this CSS selector chooses the content", group: .output,
    rank: 2, env: .ignored)
}

/// Converts `--extract 'NAME=SELECTOR'`, `--each SELECTOR` and `--markdown` into arguments of the `http` task.
enum ExtractFlag {
  static func wantsMarkdown(_ flags: ScannedFlags) -> Bool { flags.has(.markdown) || flags.has(.markdownFrom) }

  fileprivate static func field(_ text: String) throws(UsageError) -> (name: String, selector: String) {
    // A name may end in `[]`, which requests a list. Any other `[` before the first `=`, as in `a[rel=next]`, means
    // that the name is missing.
    guard let equalsIndex = text.firstIndex(of: "="), case let name = text[..<equalsIndex],
      !name.contains("[") || name.hasSuffix("[]")
    else { throw UsageError("'\(text)' needs a name first, as in 'title=h1::text'") }
    return (String(name), String(text[text.index(after: equalsIndex)...]))
  }

  /// Returns a JSON object with the arguments `extract`, `each` and `markdown`, each only if its flag is set.
  static func arguments(_ flags: ScannedFlags) throws(UsageError) -> JSONValue {
    let fields = try flags[.extract]
    func arguments(_ selector: (String) -> String) -> JSONValue {
      .object { args in
        args.member("each", ifPresent: flags.text(.each).map(selector))
        if wantsMarkdown(flags) {
          args.member("markdown", flags.text(.markdownFrom).map { JSONValue.string(selector($0)) } ?? .bool(true))
        }
        guard !fields.isEmpty else { return }
        args.object("extract") { for field in fields { $0.member(field.name, selector(field.selector)) } }
      }
    }
    // A selector with a `{{placeholder}}` can be validated only after an input row has filled it in, so validate a
    // dummy selector here.
    func dummySelector(for selector: String) -> String {
      // With `--each '…::json(…)'`, the fields are JSON pointers instead of CSS selectors.
      guard flags.text(.each)?.contains("::json(") == true else { return "*" }
      return selector == flags.text(.each) ? "::json(/)" : "/"
    }
    if !fields.isEmpty || flags.has(.each) || flags.has(.markdownFrom) {
      try check(arguments { $0.contains("{{") ? dummySelector(for: $0) : $0 }, flags)
    }
    return arguments { $0 }
  }

  /// Validates the arguments in a sample task, and attributes any error to the flag that caused it.
  private static func check(_ arguments: JSONValue, _ flags: ScannedFlags) throws(UsageError) {
    let task = JSONValue.object { task in
      task.member("task", "http")
      task.object("args") { args in
        args.member("url", "http://example.invalid/")
        arguments.forEachMember { args.member($0, $1) }
        if flags.has(.save) { args.object("save") { $0.member("store", "any") } }
      }
    }
    guard let problem = TaskCheck.validationError(of: task.bytes).map(Table.printable) else { return }
    let flag: AnyFlag = [.each, .markdown].first { problem.hasPrefix("/args/\($0.name)") } ?? .extract
    let reason = String(problem.trimmingPrefix("/args/\(flag.name)").dropFirst())
    throw flags.error(flag === AnyFlag.markdown && flags.has(.markdownFrom) ? .markdownFrom : flag, reason)
  }
}
