import HTTP
import JSON
import Messages

/// The outcome of each URL that a link check (a crawl that looks for dead links) has requested, in about 40 bytes per
/// URL. A URL's exact key hashes it as written. Its canonical key is shared by all URLs that count as the same page.
struct LinkTargets {
  enum Outcome {
    /// The URL works, and its element ids are unknown.
    case fine
    /// The URL is a page with these element ids. `isHTML` is as in `LinkEvidence`.
    case page(AnchorIndex.Page, isHTML: Bool)
    /// The URL works only for a request that asks for HTML. Any other has the problem with this index.
    case onlyAsPage(Int32)
    /// An index into `problems`.
    case problem(Int32)
    /// An index into `redirects`.
    case redirect(Int32)
    /// The crawl has not requested the URL.
    case skipped(SkipReason)

    /// Several tasks may report on one URL, by skipping, checking or reading it. The outcome with the highest rank
    /// wins.
    fileprivate var rank: Int {
      switch self {
      case .skipped: 0
      case .fine, .onlyAsPage, .problem, .redirect: 1
      case .page: 2
      }
    }
  }

  /// The keys under which a URL's outcome may be.
  struct Address {
    let exact: OnceKey
    fileprivate let canonical: OnceKey

    init(_ url: CrawlURL) {
      exact = url.exactKey
      canonical = url.key(.second)
    }
  }

  struct Redirect {
    let target: Address
    /// Nil once the `textBytes` budget is used up.
    let location: String?
    let skipReason: SkipReason?
    let setsCookie: Bool
    let replacesFragment: Bool
  }

  /// The memory budget for messages and redirect targets. Once it is used up, reasons are less specific.
  private static let textBytes = 16 << 20

  private(set) var anchors = AnchorIndex()
  private(set) var problems: [LinkProblem] = []
  private(set) var redirects: [Redirect] = []
  private var outcomes: [OnceKey: Outcome] = [:]
  /// From a canonical key to the exact key of a URL that was requested, if those differ.
  private var spellings: [OnceKey: OnceKey] = [:]
  private var problemIndexes: [LinkProblem: Int32] = [:]
  private var textBytesLeft = textBytes

  /// Returns the outcome of the URL, or else of a URL that counts as the same page, and the key under which it was
  /// found.
  subscript(address: Address) -> (key: OnceKey, outcome: Outcome)? {
    for case let key? in [address.exact, address.canonical, spellings[address.canonical]] {
      if let outcome = outcomes[key] { return (key, outcome) }
    }
    return nil
  }

  mutating func add(_ result: JSONValue, _ evidence: LinkEvidence) {
    guard let url = result["id"]?.string.flatMap({ CrawlURL($0) }), let outcome = outcome(of: result, evidence) else {
      return
    }
    let address = Address(url)
    if outcome.rank >= outcomes[address.exact]?.rank ?? 0 { outcomes[address.exact] = outcome }
    if address.canonical != address.exact, outcome.rank > 0 { spellings[address.canonical] = address.exact }
  }

  /// Nil if the result says nothing about its URL.
  private mutating func outcome(of result: JSONValue, _ evidence: LinkEvidence) -> Outcome? {
    guard result["status"]?.isString("ok") == true, let value = result["value"] else {
      return result["error"].map { outcome(ofError: $0) }
    }
    // A value with a `crawl` member comes from a task that requested no page. The filters have excluded its URL
    // (`skipped`), or it only evaluated a redirect target again (`moved`).
    if let role = value["crawl"] {
      if role.isString("skipped") { return .skipped(.excluded) }
      return role.isString("moved") ? evidence.skipReasons.values.first.map(Outcome.skipped) : nil
    }
    if let obstacle = evidence.obstacle { return intern(.unchecked(obstacle), orElse: "the site did not respond") }
    if let location = value["location"]?.string { return outcome(ofRedirectTo: location, evidence) }
    if let status = evidence.firstStatus {
      return .onlyAsPage(
        index(of: LinkProblem(verdict: status == 404 ? .dead : .unchecked, reason: "status \(status)")))
    }
    switch value["status"]?.int ?? 0 {
    case let status where [404, 410].contains(status): return intern(.dead("status \(status)"))
    case let status where [301, 302, 303, 307, 308].contains(status):
      return intern(.dead("status \(status) without a Location"))
    default:
      guard let ids = evidence.ids else { return .fine }
      return .page(anchors.add(ids, incompleteness: evidence.incompleteness), isHTML: evidence.isHTML)
    }
  }

  private mutating func outcome(ofError error: JSONValue) -> Outcome {
    let code = error["code"]?.string ?? "error"
    if code == "http_status", let status = error["http"]?["status"]?.int, status >= 400 {
      return intern(status == 429 ? .unchecked("status 429") : .dead("status \(status)"))
    }
    let message = error["message"]?.string.map { Array($0.utf8.prefix(400))[...] } ?? []
    // Removes the request from the message, so that all links to a host that is down share one string.
    let cause = String(
      decoding: message[..<(message.firstMatch(of: Array(" (GET ".utf8)) ?? message.endIndex)], as: UTF8.self)
    let isDead = ["http_status", "dns", "connect", "tls", "timeout"].contains(code)
    return intern(LinkProblem(verdict: isDead ? .dead : .unchecked, reason: cause.isEmpty ? code : cause), orElse: code)
  }

  private mutating func outcome(ofRedirectTo location: String, _ evidence: LinkEvidence) -> Outcome {
    guard let parsed = ParsedURL(location) else { return intern(.dead("it redirects to an invalid URL")) }
    guard let url = CrawlURL(parsed) else { return .fine }
    redirects.append(
      Redirect(
        target: Address(url), location: reserve(location) ? location : nil,
        skipReason: evidence.skipReasons[url.exactKey], setsCookie: evidence.setsCookie,
        replacesFragment: evidence.replacesFragment))
    return .redirect(Int32(redirects.count - 1))
  }

  /// - Parameter general: a generic reason that replaces the specific one once the `textBytes` budget is used up.
  private mutating func intern(_ problem: LinkProblem, orElse general: String? = nil) -> Outcome {
    guard let general, problemIndexes[problem] == nil, !reserve(problem.reason) else {
      return .problem(index(of: problem))
    }
    return .problem(index(of: LinkProblem(verdict: problem.verdict, reason: general)))
  }

  /// Adds the problem to `problems`, unless it is there.
  private mutating func index(of problem: LinkProblem) -> Int32 {
    if let index = problemIndexes[problem] { return index }
    problemIndexes[problem] = Int32(problems.count)
    problems.append(problem)
    return Int32(problems.count - 1)
  }

  /// Charges the text to the `textBytes` budget, and returns whether it fits.
  private mutating func reserve(_ text: String) -> Bool {
    // The 64 bytes account for the string's header and its table entry.
    textBytesLeft = max(-1, textBytesLeft - text.utf8.count - 64)
    return textBytesLeft >= 0
  }
}
