internal import Crawl
internal import Fetch
internal import HTTP
internal import Net

/// Keeps as much of a body in memory as the value and the steps need; otherwise counts or drops it.
struct BufferSink: ReplaySink {
  /// The responses that a step reads, whatever the value needs.
  enum Reading {
    case nothing, everything
    /// A download of any size may be among the URLs, so only what may be markup.
    case markup
    /// The start of a page that may have links.
    case pages
    /// The start of any response with status 2xx.
    case successes
    /// The start of a JSON body that would be dropped, because it may report an error. Not for a body that is saved.
    case errors
    /// Drops even a body that the value wants.
    case headsOnly
  }

  var wants: FetchPlan.Wants = []
  var reading = Reading.nothing
  /// Also keeps a page that nothing else reads, because it may be a login form.
  var isLoggedIn = false

  func bodyDestination(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyDestination {
    var route = BodyDestination(use(of: head))
    // With a tee, a body is counted to its end although only its start is kept.
    if isLoggedIn, route.use == .truncated, wantedUse == .counted, reading != .pages { route.tee = { _ in } }
    return route
  }

  func use(of head: HTTPClientResponse.Head) -> HTTPClientRequest.BodyUse {
    switch reading {
    case .everything: .kept
    case .headsOnly: .dropped
    case .markup where head.mediaType == "text/html" || head.mediaType?.hasSuffix("xml") == true: .kept
    case .markup where head.mayBeMarkup && !wants.hasContent: .truncated
    case .pages where head.isPage, .successes where head.status / 100 == 2: .truncated
    case .errors where wantedUse == .dropped && head.mediaType?.hasSuffix("json") == true: .prefixOnly
    case _ where isLoggedIn && !wants.hasContent && head.mayBeLoginForm: .truncated
    default: wantedUse
    }
  }

  func replay(_ response: HTTPClientResponse, isWhole: Bool) -> Bool { true }

  var wantedUse: HTTPClientRequest.BodyUse { wants.hasContent ? .kept : wants.contains(.bytes) ? .counted : .dropped }
}

extension HTTPClientResponse.Head {
  /// In lower case, without parameters.
  var mediaType: String? {
    guard let value = headers.firstValue("content-type") else { return nil }
    let type = value.prefix { $0 > 0x20 && $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: ",") }
    guard !type.isEmpty else { return nil }
    let text = String(decoding: type, as: UTF8.self)
    return type.contains { $0 &- 0x41 < 26 || $0 >= 0x80 } ? text.lowercased() : text
  }

  /// Servers also send HTML as plain text, or without a type.
  fileprivate var mayBeMarkup: Bool { status / 100 != 2 || mediaType?.hasPrefix("text/") != false && fitsPage }

  fileprivate var mayBeLoginForm: Bool {
    isPage && headers["content-length"].flatMap { Int($0) } ?? 0 <= PasswordField.searchedBytes
  }

  private var fitsPage: Bool { headers["content-length"].flatMap { Int($0) } ?? 0 <= CrawlLimits.pageBytes }

  /// Whether the body may have links. One without a type may, unless it is too large for a page.
  var isPage: Bool { status / 100 == 2 && (mediaType.map(Self.isHTML) ?? fitsPage) }

  var isHTML: Bool { mediaType.map(Self.isHTML) == true }

  private static func isHTML(_ type: String) -> Bool { type == "text/html" || type == "application/xhtml+xml" }
}
