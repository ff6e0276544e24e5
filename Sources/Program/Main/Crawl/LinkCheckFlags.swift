import Flags
import HTTP
import Job
import Pattern

extension AnyFlag {
  static let checkLinks = Flag(
    "check-links", .boolean, "check all links, images, scripts, style sheets and anchors; exit with 1 if one is dead",
    group: .links, rank: 1, env: .ignored)
  static let internalOnly = Flag(
    "internal-only", .boolean, "with --check-links: check no link to another origin", group: .links, env: .ignored)
  static let publicURL = Flag(
    "public-url", .value("URL", parse: LinkCheckFlags.publicURL),
    "with --check-links: the address of the start URL or DIR once it is published; links under it are checked here",
    group: .links, env: .ignored)
  static let excludeFragment = Flag(
    "exclude-fragment", .repeated("REGEX"), "with --check-links: a matching fragment, without its #, needs no anchor",
    group: .links, env: .ignored)
  static let report = Flag(
    "report", .value("FILE"), "with --check-links: list each page's dead and unchecked links, as .csv or .ndjson",
    group: .links, rank: 2, env: .ignored)
}

/// `--check-links` and the flags that depend on it.
enum LinkCheckFlags {
  /// The flags that imply that the user wants the crawl's results in addition to the link report.
  private static let resultFlags: [AnyFlag] = [.output, .columns, .csv, .semicolons, .extract, .each, .events]

  /// A check of a directory or with `--public-url` runs only in this process. It keeps no state, since each build
  /// changes the site.
  static let notForPreviews: [AnyFlag] = [.coordinator, .resume, .onlyNew, .retryFailed, .resend]

  static func check(_ flags: ScannedFlags, _ start: CrawlStart) throws(UsageError) {
    if !flags.has(.checkLinks) {
      try flags.refuse([.internalOnly, .report, .publicURL, .excludeFragment], "needs --check-links")
    }
    if start.preview != nil {
      let check = "a check \(start.directory == nil ? "with --public-url" : "of a directory")"
      try flags.refuse([.coordinator], "\(check) runs only on this machine, without a cluster")
      try flags.refuse(notForPreviews, "\(check) never resumes, and always starts over")
    }
    if start.directory != nil { try flags.refuse([.cache, .save, .login], "does not apply to a directory") }
    _ = try excludedFragments(flags)
    if flags.has(.internalOnly), flags.isOnCommandLine(.checkExternal) {
      throw flags.error(.internalOnly, "contradicts --check-external; omit one of them")
    }
    if flags.has(.checkLinks), flags.has(.detach) {
      throw flags.error(.checkLinks, "judges the links when the crawl ends; omit --detach")
    }
    try ReportFile.check(.report, in: flags)
  }

  static func excludedFragments(_ flags: ScannedFlags) throws(UsageError) -> [Pattern] {
    try flags.values(.excludeFragment).map { text throws(UsageError) in
      do { return try Pattern(text) } catch {
        throw flags.error(.excludeFragment, "'\(Table.printable(text))' is not a valid regular expression: \(error)")
      }
    }
  }

  fileprivate static func publicURL(_ text: String) throws(UsageError) -> ParsedURL {
    guard text.contains("://"), let url = ParsedURL(text), url.isHTTP, !url.hasCredentials, url.query == nil,
      url.fragment == nil
    else { throw UsageError("must be a URL such as https://example.org/docs/, without a user, query or fragment") }
    return url
  }

  /// Whether the link report replaces the crawl's results as the only output. By default it does, because a result line
  /// for each URL would bury the dead links.
  static func replacesResults(_ flags: ScannedFlags) -> Bool {
    flags.has(.checkLinks) && !resultFlags.contains(where: flags.has) && !ExtractFlag.wantsMarkdown(flags)
  }
}
