import Flags
import Job

/// `--check-links` and the flags that depend on it.
enum LinkCheckFlags {
  static let flags = [
    Flag(
      "check-links", .boolean, "check all links, images, scripts, style sheets and anchors; exit with 1 if one is dead",
      readsEnvironment: false),
    Flag("internal-only", .boolean, "with --check-links: check no link to another origin", readsEnvironment: false),
    Flag(
      "report", .value("FILE"), "with --check-links: list each page's dead and unchecked links, as .csv or .ndjson",
      readsEnvironment: false),
  ]

  /// The flags that imply that the user wants the crawl's results in addition to the link report.
  private static let resultFlags = ["output", "columns", "csv", "semicolons", "extract", "each", "events"]

  static func check(_ flags: ScannedFlags) throws(UsageError) {
    if !flags.has("check-links"), let flag = ["internal-only", "report"].first(where: flags.has) {
      throw flags.error(flag, "needs --check-links")
    }
    if flags.has("internal-only"), flags.isOnCommandLine("check-external") {
      throw flags.error("internal-only", "contradicts --check-external; omit one of them")
    }
    if flags.has("check-links"), flags.has("detach") {
      throw flags.error("check-links", "judges the links when the crawl ends; omit --detach")
    }
    try ReportFile.check("report", in: flags)
  }

  /// Whether the link report replaces the crawl's results as the only output. By default it does, because a result line
  /// for each URL would bury the dead links.
  static func replacesResults(_ flags: ScannedFlags) -> Bool {
    flags.has("check-links") && !resultFlags.contains(where: flags.has) && !ExtractFlag.wantsMarkdown(flags)
  }
}
