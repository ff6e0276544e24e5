import Fetch
import Flags
import JSON
import Pagination

/// Converts the pagination flags (`--next` and its options) and `--rows` into arguments of the `http` task.
enum PagingFlags {
  static let flags = [
    Flag(
      "next", .value("RULE"),
      "fetch all pages: link (the Link header), /paging/next (a URL), cursor=/meta/cursor or page=+1"),
    Flag(
      "next-while", .value("POINTER"), "with --next: continue only while this is true, such as /has_more or '!/is_last'"
    ),
    Flag("next-total", .value("POINTER|none"), "with --next: the number of rows to expect (default: detected)"),
    Flag("max-pages", .value("N"), "with --next: at most N pages from each first page (default 100,000)"),
  ]

  /// Returns the task's `next` argument, which specifies how to find the next page; nil without `--next`.
  static func argument(_ flags: ScannedFlags) throws(UsageError) -> JSONValue? {
    guard let rule = flags.text("next") else {
      guard let option = ["next-while", "next-total", "max-pages"].first(where: flags.isOnCommandLine) else {
        return nil
      }
      throw flags.error(option, "needs --next, such as --next link")
    }
    _ = try flags.parsed("next", NextRule.init)
    _ = try flags.parsed("next-total", NextArgument.Total.init)
    // A rule with a slash is a JSON pointer. With `--each`, it must point into the extracted items.
    if flags.has("each"), rule.contains("/"), !rule.contains("/\(ItemSelectors.field)/") {
      throw flags.error(
        "next", "with --each, fields belong to the items; to follow a link, use `ignareo crawl --follow SELECTOR`")
    }
    let rows = try flags.pointer("rows")
    let condition = try flags.parsed("next-while", PageCondition.init)
    let maxPages = try flags.integer("max-pages", in: NextArgument.maxPagesRange)
    return .object {
      $0.member("by", rule)
      $0.member("rows", ifPresent: rows?.description)
      $0.member("while", ifPresent: condition?.description)
      $0.member("total", ifPresent: flags.text("next-total"))
      $0.member("max_pages", ifPresent: maxPages)
    }
  }

  /// Returns task defaults for `--rows` that request a parsed JSON body, so that a body that is not JSON fails its
  /// task. Returns nil without `--rows`, or with `--extract`.
  static func defaults(_ flags: ScannedFlags) -> JSONValue? {
    guard flags.has("rows"), !flags.has("extract") else { return nil }
    return .object { task in
      task.object("args") { args in
        // Without `--next`, also request the headers, because a `Link` header reveals that the user forgot that flag.
        args.member("want", ["status", "json"] + (flags.has("next") ? [] : ["headers"]))
        args.member("max_body_bytes", NextArgument.defaultBodyBytes)
      }
    }
  }
}

extension ScannedFlags {
  func pointer(_ name: String) throws(UsageError) -> PagePointer? { try parsed(name, PagePointer.init) }

  fileprivate func parsed<Value>(_ name: String, _ parse: (String) throws(PagingError) -> Value) throws(UsageError)
    -> Value?
  {
    guard let text = text(name) else { return nil }
    do { return try parse(text) } catch { throw self.error(name, Table.printable(error.message)) }
  }
}
