internal import HTTP

/// One version of a remote file, as far as its response headers identify it (RFC 9110, sections 8.8 and 13.1.5).
struct RemoteVersion: Sendable, Equatable {
  /// A strong ETag, or a `Last-Modified` date that is a strong validator. Without a validator, a download cannot
  /// resume.
  let validator: String?
  /// The length of the whole file in bytes, if known.
  let length: Int?
  /// The type and encoding of the bytes as they are saved, for destinations that record these headers, such as S3.
  var contentType: String?
  var contentEncoding: String?

  /// Returns whether a 206 response continues this version at `offset`. The check is needed because some servers ignore
  /// `If-Range`.
  func isContinued(by headers: HTTPHeaders, at offset: Int) -> Bool {
    guard let validator, let range = ContentRange(headers), range.first == offset else { return false }
    guard length == nil || range.total == length else { return false }
    // A validator in quotes is an ETag. Any other validator is a date.
    if validator.hasPrefix("\"") { return headers["etag"] == validator }
    // A response to `If-Range` may omit the date.
    return headers["last-modified"] ?? validator == validator
  }
}

extension RemoteVersion {
  init(_ headers: HTTPHeaders, isPartial: Bool) {
    let announced = headers.contains("transfer-encoding") ? nil : headers["content-length"].flatMap { Int($0) }
    self.init(validator: Self.validator(headers), length: isPartial ? ContentRange(headers)?.total : announced)
  }

  private static func validator(_ headers: HTTPHeaders) -> String? {
    if let etag = headers["etag"], etag.hasPrefix("\"") || etag.hasPrefix("W/") {
      return etag.hasPrefix("W/") ? nil : etag
    }
    guard let modified = headers["last-modified"], let seconds = HTTPDate.unixSeconds(modified) else { return nil }
    // The date is a strong validator only if it is earlier than the response's `Date`, because the file can change
    // again within the same second. Without a `Date` header, the date is accepted.
    return headers["date"].flatMap(HTTPDate.unixSeconds) ?? .max > seconds ? modified : nil
  }
}

/// A parsed `Content-Range: bytes FIRST-LAST/TOTAL` header. A range with an unknown total is rejected, because the end
/// of the file could not be detected.
struct ContentRange: Equatable {
  let first: Int
  let total: Int

  init?(_ headers: HTTPHeaders) {
    guard let text = headers["content-range"]?.lowercased(), text.hasPrefix("bytes ") else { return nil }
    let numbers = text.dropFirst(6).split(omittingEmptySubsequences: false) { $0 == "-" || $0 == "/" }.map { Int($0) }
    guard numbers.count == 3, let first = numbers[0], let last = numbers[1], let total = numbers[2],
      first <= last, last < total
    else { return nil }
    self.first = first
    self.total = total
  }
}
