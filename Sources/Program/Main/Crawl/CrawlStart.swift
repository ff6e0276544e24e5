import Crawl
import Flags
import HTTP
import JSON
import Loop

/// The starting point of `ignareo crawl`, parsed from its operands: start URLs, a file of sites, or the directory of
/// a link check.
struct CrawlStart {
  /// The flags that bound the scope (the set of URLs that the crawl may follow).
  static let scopeFlags: [AnyFlag] = [.within, .exclude, .include]

  /// The start URLs, which share one scope. Empty if the operand is a file, in which each row is a separate site.
  private(set) var urls: [String] = []
  /// The user and password, which are moved here from the URLs, in the form of the task argument `auth.basic`.
  private(set) var credentials: [String]?
  /// The operand, if it is a directory. `urls` then has the URL of its root.
  private(set) var directory: String?
  /// Set for a directory, and with `--public-url`.
  private(set) var preview: SitePreview?

  init(_ flags: ScannedFlags) throws(UsageError) {
    guard let first = flags.operands.first else { throw UsageError(origin: "URL", reason: "is missing") }
    // An operand like `docs.example` may also be a URL without its scheme.
    let isDirectory = first.contains("://") ? nil : try? FileStatus(at: first).isDirectory
    guard first != "-", isDirectory != false else {
      try Self.checkForFile(flags)
      return
    }
    let fileFlags = SourcePlan.fileFlags + [.skipInvalid, .keepSiteColumns, .url]
    try flags.refuse(onCommandLine: fileFlags, "needs a FILE of sites")
    let publicURL = try flags[.publicURL]
    if isDirectory == true, flags.has(.checkLinks) {
      guard flags.operands.count == 1 else { throw UsageError(origin: "DIR", reason: "must be the only operand") }
      let preview = SitePreview(directoryAt: publicURL)
      self.preview = preview
      directory = first
      urls = [preview.start.url.text]
      return
    }
    // Parsing a URL would percent-encode the braces of `{{$tick}}`.
    let operands = flags.operands.compactMap { SampleTick.inserted(into: .string($0), for: flags).string }
    let parsed = try parse(operands, checksLinks: flags.has(.checkLinks))
    guard let publicURL else { return }
    guard parsed.count == 1 else { throw flags.error(.publicURL, "is the address of one start URL; omit the others") }
    preview = SitePreview(start: parsed[0], publicURL: publicURL)
  }

  var isFile: Bool { urls.isEmpty }

  private static func checkForFile(_ flags: ScannedFlags) throws(UsageError) {
    guard flags.operands.count == 1 else {
      throw UsageError(origin: "FILE", reason: "must be the only operand; put all sites into one file")
    }
    let refusal = "cannot be used with a FILE of sites; crawl each site by its URL"
    try flags.refuse([.login], refusal)
    try flags.refuse([.checkLinks], refusal + ", or name the directory of a site's files")
    if flags.text(.format) == "tasks" { throw flags.error(.format, "a FILE of sites has URLs or rows, not tasks") }
    for flag in scopeFlags where flags.values(flag).contains(where: { $0.contains("{{") }) {
      throw flags.error(flag, "applies to all sites, so it cannot have a {{placeholder}}")
    }
  }

  private mutating func parse(_ operands: [String], checksLinks: Bool) throws(UsageError) -> [ParsedURL] {
    let urls = try operands.map { text throws(UsageError) in
      guard text.contains("://"), let url = ParsedURL(text), url.isHTTP else {
        let shown = text.lastIndex(of: "@").map { "…" + text[$0...] } ?? text
        let file = operands.count == 1 && !text.contains("://") ? Self.pathAdvice(text, checksLinks: checksLinks) : ""
        throw UsageError(
          origin: "'\(Table.printable(shown))'", reason: "is not a URL such as https://docs.example/\(file)")
      }
      return url
    }
    self.urls = urls.map(\.withoutCredentials.text)
    guard let userInfo = urls.lazy.compactMap(\.userInfo).first else { return urls }
    // A URL without credentials is accepted, but different credentials are not.
    guard urls.allSatisfy({ $0.hasSameOrigin(as: urls[0]) && $0.userInfo ?? userInfo == userInfo }) else {
      throw UsageError(origin: "URL", reason: "with a password, all start URLs must have the same origin and user")
    }
    let name = userInfo.prefix { $0 != UInt8(ascii: ":") }
    let parts = [name, userInfo[name.endIndex...].dropFirst()].map { PercentEncoding.decoded($0, plusIsSpace: false) }
    credentials = parts.map { String(decoding: $0, as: UTF8.self) }
    return urls
  }

  /// Ends the error for an operand that may have been meant as a path.
  private static func pathAdvice(_ text: String, checksLinks: Bool) -> String {
    if checksLinks { return ", nor a directory" }
    return ", nor a file of sites" + (Directory.exists(text) ? "; a directory needs --check-links" : "")
  }
}
