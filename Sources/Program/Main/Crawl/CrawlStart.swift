import Flags
import HTTP
import Loop

/// The starting point of `ignareo crawl`, parsed from its operands: start URLs, or a file of sites.
struct CrawlStart {
  /// The flags that bound the scope (the set of URLs that the crawl may follow).
  static let scopeFlags: [AnyFlag] = [.within, .exclude, .include]

  /// The start URLs, which share one scope. Empty if the operand is a file, in which each row is a separate site.
  private(set) var urls: [String] = []
  /// The user and password, which are moved here from the URLs, in the form of the task argument `auth.basic`.
  private(set) var credentials: [String]?

  init(_ flags: ScannedFlags) throws(UsageError) {
    guard let first = flags.operands.first else { throw UsageError(origin: "URL", reason: "is missing") }
    // Only an existing non-directory counts as a file, because an operand like `docs.example` may be a URL without its
    // scheme, or a directory that an earlier `--save` created.
    if !first.contains("://"), first == "-" || (try? FileStatus(at: first).isDirectory) == false {
      try Self.checkForFile(flags)
    } else {
      let fileFlags = SourcePlan.fileFlags + [.skipInvalid, .keepSiteColumns, .url]
      try flags.refuse(onCommandLine: fileFlags, "needs a FILE of sites")
      try parse(flags.operands)
    }
  }

  var isFile: Bool { urls.isEmpty }

  private static func checkForFile(_ flags: ScannedFlags) throws(UsageError) {
    guard flags.operands.count == 1 else {
      throw UsageError(origin: "FILE", reason: "must be the only operand; put all sites into one file")
    }
    try flags.refuse([.login, .checkLinks], "cannot be used with a FILE of sites; crawl each site by its URL")
    if flags.text(.format) == "tasks" { throw flags.error(.format, "a FILE of sites has URLs or rows, not tasks") }
    for flag in scopeFlags where flags.values(flag).contains(where: { $0.contains("{{") }) {
      throw flags.error(flag, "applies to all sites, so it cannot have a {{placeholder}}")
    }
  }

  private mutating func parse(_ operands: [String]) throws(UsageError) {
    let urls = try operands.map { text throws(UsageError) in
      guard text.contains("://"), let url = ParsedURL(text), url.isHTTP else {
        let shown = text.lastIndex(of: "@").map { "…" + text[$0...] } ?? text
        let file = operands.count == 1 && !text.contains("://") ? ", nor a file of sites" : ""
        throw UsageError(
          origin: "'\(Table.printable(shown))'", reason: "is not a URL such as https://docs.example/\(file)")
      }
      return url
    }
    self.urls = urls.map(\.withoutCredentials.text)
    guard let userInfo = urls.lazy.compactMap(\.userInfo).first else { return }
    // A URL without credentials is accepted, but different credentials are not.
    guard urls.allSatisfy({ $0.hasSameOrigin(as: urls[0]) && $0.userInfo ?? userInfo == userInfo }) else {
      throw UsageError(origin: "URL", reason: "with a password, all start URLs must have the same origin and user")
    }
    let name = userInfo.prefix { $0 != UInt8(ascii: ":") }
    let parts = [name, userInfo[name.endIndex...].dropFirst()].map { PercentEncoding.decoded($0, plusIsSpace: false) }
    credentials = parts.map { String(decoding: $0, as: UTF8.self) }
  }
}
