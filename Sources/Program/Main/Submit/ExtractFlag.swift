import Flags
import JSON

/// `--extract 'NAME=SELECTOR'`
enum ExtractFlag {
  /// The `extract` of `http`; nil without the flag.
  static func argument(_ flags: ScannedFlags) throws(UsageError) -> JSONValue? {
    var fields: [(name: String, selector: String)] = []
    for text in flags.texts("extract") {
      // In `a[rel=next]`, the first `=` belongs to the selector.
      guard let sign = text.firstIndex(of: "="), case let name = text[..<sign],
        !name.contains("[") || name.hasSuffix("[]")
      else {
        throw flags.error("extract", "'\(Table.printable(text))' needs a name first, as in 'title=h1::text'")
      }
      fields.append((String(name), String(text[text.index(after: sign)...])))
    }
    guard !fields.isEmpty else { return nil }
    // A selector with a placeholder is checked with its row.
    if let fault = fault(in: fields.map { ($0.name, $0.selector.contains("{{") ? "*" : $0.selector) }, flags) {
      throw flags.error("extract", Table.printable(fault))
    }
    return object(fields)
  }

  private static func fault(in fields: [(name: String, selector: String)], _ flags: ScannedFlags) -> String? {
    let task = JSONValue.object { task in
      task.member("task", "http")
      task.object("args") { args in
        args.member("url", "http://example.invalid/")
        args.member("extract", object(fields))
        if flags.has("save") { args.object("save") { $0.member("store", "any") } }
      }
    }
    return TaskCheck.fault(of: task.bytes).map { String($0.trimmingPrefix("/args/extract").dropFirst()) }
  }

  private static func object(_ fields: [(name: String, selector: String)]) -> JSONValue {
    .object { object in
      for field in fields { object.member(field.name, field.selector) }
    }
  }
}
