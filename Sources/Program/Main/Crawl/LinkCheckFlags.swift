import Flags
import Job

extension AnyFlag {
  static let checkLinks = Flag(
    "check-links", .boolean, "check all links, images, scripts, style sheets and anchors; exit with 1 if one is dead",
    group: .links, rank: 1, env: .ignored)
  static let internalOnly = Flag(
    "internal-only", .boolean, "with --check-links: check no link to another origin", group: .links, env: .ignored)
  static let report = Flag(
    "report", .value("FILE"), "with --check-links: list each page's dead and unchecked links, as .csv or .ndjson",
    group: .links, rank: 2, env: .ignored)
}

/// `--check-links` and the flags that depend on it.
enum LinkCheckFlags {
  /// The flags that imply that the user wants the crawl's results in addition to the link report.
  private static let resultFlags: [AnyFlag] = [.output, .columns, .csv, .semicolons, .extract, .each, .events]

  static func check(_ flags: ScannedFlags) throws(UsageError) {
    if !flags.has(.checkLinks) { try flags.refuse([.internalOnly, .report], "needs --check-links") }
    if flags.has(.internalOnly), flags.isOnCommandLine(.checkExternal) {
      throw flags.error(.internalOnly, "contradicts --check-external; omit one of them")
    }
    if flags.has(.checkLinks), flags.has(.detach) {
      throw flags.error(.checkLinks, "judges the links when the crawl ends; omit --detach")
    }
    try ReportFile.check(.report, in: flags)
  }

  /// Whether the link report replaces the crawl's results as the only output. By default it does, because a result line
  /// for each URL would bury the dead links.
  static func replacesResults(_ flags: ScannedFlags) -> Bool {
    flags.has(.checkLinks) && !resultFlags.contains(where: flags.has) && !ExtractFlag.wantsMarkdown(flags)
  }
}
