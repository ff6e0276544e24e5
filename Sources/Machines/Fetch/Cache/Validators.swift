package import HTTP

/// The `ETag` and `Last-Modified` of a response (RFC 9110, section 8.8), as the server wrote them.
package struct Validators: Equatable, Sendable {
  /// Apache adds these suffixes to the ETag of a compressed response, but compares a request's ETag with the unsuffixed
  /// one.
  private static let codingSuffixes = ["-gzip\"", "-br\"", "-zstd\""]
  private static let conditionalHeaders = [
    "if-none-match", "if-modified-since", "if-match", "if-unmodified-since", "if-range", "range",
  ]

  /// 1991-01-01 in Unix seconds. Earlier dates are ignored, because reproducible builds, such as those of Nix, give
  /// every version of a file the same early timestamp.
  private static let earliestModification: Int64 = 662_688_000

  private let tag: String?
  private let date: String?

  /// Returns nil if the headers have no validator that can distinguish two versions.
  package init?(_ headers: HTTPHeaders) {
    let tag = headers.values("etag").first
    let date = headers.values("last-modified").first
    guard let seconds = date.flatMap(HTTPDate.unixSeconds), seconds < Self.earliestModification else {
      self.init(tag: tag, date: date)
      return
    }
    // The date is too early to trust, and so is an nginx ETag that derives from it.
    self.init(tag: tag.flatMap { Self.isNginxTag($0, modifiedAt: seconds) ? nil : $0 }, date: nil)
  }

  private init?(tag: String?, date: String?) {
    guard tag != nil || date != nil else { return nil }
    self.tag = tag
    self.date = date
  }

  /// Nil without an ETag.
  package var withoutDate: Validators? { Validators(tag: tag, date: nil) }

  /// Whether a request has conditions or a range of its own, so that its response is not the whole resource.
  package static func areUsed(in request: HTTPHeaders) -> Bool { conditionalHeaders.contains(where: request.contains) }

  /// Makes a request conditional.
  package func add(to request: inout HTTPHeaders) {
    if let tag {
      let plain = Self.withoutCoding(tag)
      request.add("If-None-Match", plain == tag ? tag : "\(plain), \(tag)")
    }
    if let date { request.add("If-Modified-Since", date) }
  }

  /// Whether another response has the same version; nil if they have no validator in common.
  package func agree(with response: HTTPHeaders) -> Bool? {
    let other = Validators(response)
    if let tag, let otherTag = other?.tag { return Self.opaque(tag) == Self.opaque(otherTag) }
    if let date, let otherDate = other?.date { return date == otherDate }
    return nil
  }

  /// Normalizes an ETag for weak comparison, because nginx sends `W/"x"` with a compressed body, and `"x"` with its
  /// 304.
  private static func opaque(_ tag: String) -> Substring { withoutCoding(tag).trimmingPrefix("W/") }

  /// Whether the ETag consists only of the modification time and a size, both in hexadecimal, as nginx generates it.
  private static func isNginxTag(_ tag: String, modifiedAt seconds: Int64) -> Bool {
    let text = opaque(tag)
    let time = "\"\(String(seconds, radix: 16))-"
    return text.hasPrefix(time) && UInt64(text.dropFirst(time.count).dropLast(), radix: 16) != nil
  }

  private static func withoutCoding(_ tag: String) -> String {
    codingSuffixes.first(where: tag.hasSuffix).map { tag.dropLast($0.count) + "\"" } ?? tag
  }
}
