import Fetch
import Flags
import JSON
import Pagination

extension AnyFlag {
  static let next = Flag(
    "next", .value("RULE", parse: NextRule.init),
    "fetch all pages: link (the Link header), /paging/next (a URL), cursor=/meta/cursor or page=+1", group: .pagination,
    env: .read)
  static let nextWhile = Flag(
    "next-while", .value("POINTER", parse: PageCondition.init),
    "with --next: continue only while this is true, such as /has_more or '!/is_last'", group: .pagination, env: .read)
  static let nextTotal = Flag(
    "next-total", .value("POINTER|none", parse: NextArgument.Total.init),
    "with --next: the number of rows to expect (default: detected)", group: .pagination, env: .read)
  static let maxPages = Flag(
    "max-pages", .integer(in: NextArgument.maxPagesRange),
    "with --next: at most N pages from each first page (default 100,000)", group: .pagination, env: .read)
}

/// Converts the pagination flags (`--next` and its options) and `--rows` into arguments of the `http` task.
enum PagingFlags {
  static let flags: [AnyFlag] = [.next, .nextWhile, .nextTotal, .maxPages]

  /// Returns the task's `next` argument, which specifies how to find the next page; nil without `--next`.
  static func argument(_ flags: ScannedFlags) throws(UsageError) -> JSONValue? {
    guard let rule = flags.text(.next) else {
      try flags.refuse(onCommandLine: Self.flags, "needs --next, such as --next link")
      return nil
    }
    _ = try flags[.next]
    _ = try flags[.nextTotal]
    // A rule with a slash is a JSON pointer. With `--each`, it must point into the extracted items.
    if flags.has(.each), rule.contains("/"), !rule.contains("/\(ItemSelectors.field)/") {
      throw flags.error(
        .next, "with --each, fields belong to the items; to follow a link, use `ignareo crawl --follow SELECTOR`")
    }
    let rows = try flags[.rows]
    let condition = try flags[.nextWhile]
    let maxPages = try flags[.maxPages]
    return .object {
      $0.member("by", rule)
      $0.member("rows", ifPresent: rows?.description)
      $0.member("while", ifPresent: condition?.description)
      $0.member("total", ifPresent: flags.text(.nextTotal))
      $0.member("max_pages", ifPresent: maxPages)
    }
  }

  /// Returns task defaults for `--rows` that request a parsed JSON body, so that a body that is not JSON fails its
  /// task. Returns nil without `--rows`, or with `--extract`.
  static func defaults(_ flags: ScannedFlags) -> JSONValue? {
    guard flags.has(.rows), !flags.has(.extract) else { return nil }
    return .object { task in
      task.object("args") { args in
        // Without `--next`, also request the headers, because a `Link` header reveals that the user forgot that flag.
        args.member("want", ["status", "json"] + (flags.has(.next) ? [] : ["headers"]))
        args.member("max_body_bytes", NextArgument.defaultBodyBytes)
      }
    }
  }
}
