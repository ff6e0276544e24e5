import Flags
import JSON

/// Converts `--extract 'NAME=SELECTOR'`, `--each SELECTOR` and `--markdown` into arguments of the `http` task.
enum ExtractFlag {
  static func wantsMarkdown(_ flags: ScannedFlags) -> Bool { flags.has("markdown") || flags.has("markdown-from") }

  /// Returns a JSON object with the arguments `extract`, `each` and `markdown`, each only if its flag is set.
  static func arguments(_ flags: ScannedFlags) throws(UsageError) -> JSONValue {
    var fields: [(name: String, selector: String)] = []
    for text in flags.values("extract") {
      // A name may end in `[]`, which requests a list. Any other `[` before the first `=`, as in `a[rel=next]`, means
      // that the name is missing.
      guard let equalsIndex = text.firstIndex(of: "="), case let name = text[..<equalsIndex],
        !name.contains("[") || name.hasSuffix("[]")
      else {
        throw flags.error("extract", "'\(Table.printable(text))' needs a name first, as in 'title=h1::text'")
      }
      fields.append((String(name), String(text[text.index(after: equalsIndex)...])))
    }
    func arguments(_ selector: (String) -> String) -> JSONValue {
      .object { args in
        args.member("each", ifPresent: flags.text("each").map(selector))
        if wantsMarkdown(flags) {
          args.member("markdown", flags.text("markdown-from").map { JSONValue.string(selector($0)) } ?? .bool(true))
        }
        guard !fields.isEmpty else { return }
        args.object("extract") { for field in fields { $0.member(field.name, selector(field.selector)) } }
      }
    }
    // A selector with a `{{placeholder}}` can be validated only after an input row has filled it in, so validate a
    // dummy selector here.
    func dummySelector(for selector: String) -> String {
      // With `--each '…::json(…)'`, the fields are JSON pointers instead of CSS selectors.
      guard flags.text("each")?.contains("::json(") == true else { return "*" }
      return selector == flags.text("each") ? "::json(/)" : "/"
    }
    if !fields.isEmpty || flags.has("each") || flags.has("markdown-from") {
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
        if flags.has("save") { args.object("save") { $0.member("store", "any") } }
      }
    }
    guard let problem = TaskCheck.validationError(of: task.bytes).map(Table.printable) else { return }
    let name = ["each", "markdown"].first { problem.hasPrefix("/args/\($0)") } ?? "extract"
    throw flags.error(
      name == "markdown" && flags.has("markdown-from") ? "markdown-from" : name,
      String(problem.trimmingPrefix("/args/\(name)").dropFirst()))
  }
}
