internal import Crawl
internal import Fetch
internal import HTTP
internal import Net

/// Decides how much of a response body to buffer in memory, based on what the task's result value and its
/// page-processing steps (such as field or link extraction) need. Any other body is only counted or is discarded.
struct BufferSink: ReplaySink {
  /// Which response bodies the processing steps read, regardless of what the result value needs.
  enum Reading {
    case nothing, everything
    /// Only bodies that may be HTML or XML, because the URLs may include downloads of any size.
    case markup
    /// The start of a page that may have links.
    case pages
    /// The start of any response with status 2xx.
    case successes
    /// The start of a JSON body that would otherwise be discarded, because it may report an error. Not used when the
    /// body is saved to a file.
    case errors
    /// No body, even if the result value asks for it.
    case headsOnly
  }

  /// The parts of the response that the task's result value includes.
  var wants: FetchPlan.ResponseParts = []
  var reading = Reading.nothing
  /// Whether the request uses a login. If so, a page that nothing else reads is still buffered, because it may be a
  /// login form.
  var isLoggedIn = false

  func bodyDestination(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyDestination {
    var destination = BodyDestination(use(of: head))
    // The body is buffered only to detect a login form, but the result value needs its full size. A no-op `tee` (a
    // callback for the body's bytes) makes the client read and count the whole body.
    if isLoggedIn, destination.use == .truncated, wantedUse == .counted, reading != .pages {
      destination.tee = { _ in }
    }
    return destination
  }

  /// Returns how the HTTP client treats the body. `kept` buffers all of it, `counted` only measures its size, and
  /// `dropped` discards it. `truncated` buffers it up to the request's size limit, and `prefixOnly` up to a small fixed
  /// size.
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

  /// Accepts a response from the cache. This sink has nothing to do, because the body is already in memory.
  func replay(_ response: HTTPClientResponse, isWhole: Bool) -> Bool { true }

  /// How the body must be treated for the result value alone, regardless of the steps.
  var wantedUse: HTTPClientRequest.BodyUse { wants.hasContent ? .kept : wants.contains(.bytes) ? .counted : .dropped }
}

extension HTTPClientResponse.Head {
  /// The media type of `Content-Type`, in lowercase and without parameters.
  var mediaType: String? {
    guard let value = headers.firstValue("content-type") else { return nil }
    let type = value.prefix { $0 > 0x20 && $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: ",") }
    guard !type.isEmpty else { return nil }
    let text = String(decoding: type, as: UTF8.self)
    // Call the slow `lowercased()` only if there is an uppercase ASCII character or a non-ASCII byte.
    return type.contains { $0 &- 0x41 < 26 || $0 >= 0x80 } ? text.lowercased() : text
  }

  /// Whether the body may be markup. Some servers send HTML as plain text, or without a content type. Any response
  /// without a 2xx status also counts.
  fileprivate var mayBeMarkup: Bool { status / 100 != 2 || mediaType?.hasPrefix("text/") != false && fitsPage }

  /// Whether this is a page that is small enough to be searched for a password field. An unknown length counts as
  /// small.
  fileprivate var mayBeLoginForm: Bool {
    isPage && headers["content-length"].flatMap { Int($0) } ?? 0 <= PasswordField.maxSearchedBytes
  }

  /// Whether `Content-Length` is missing or within the size limit for a page.
  private var fitsPage: Bool { headers["content-length"].flatMap { Int($0) } ?? 0 <= CrawlLimits.pageBytes }

  /// Whether this is a successful response whose body may have links: either HTML, or a body without a content type
  /// that is not too large for a page.
  var isPage: Bool { status / 100 == 2 && (mediaType.map(Self.isHTML) ?? fitsPage) }

  var isHTML: Bool { mediaType.map(Self.isHTML) == true }

  private static func isHTML(_ type: String) -> Bool { type == "text/html" || type == "application/xhtml+xml" }
}
