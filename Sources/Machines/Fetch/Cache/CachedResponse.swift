package import Clockwork
package import HTTP

/// One version of a URL's response, as the cache describes it. Its body is stored separately.
package struct CachedResponse: Equatable, Sendable {
  package enum Kind: Sendable {
    case content, redirect, missing
    /// A response that says nothing about the resource. It is never the baseline for change detection, and never
    /// replaces a cached response of another kind.
    case error

    package init(status: Int, headers: HTTPHeaders) {
      self =
        switch status {
        // Neither 202 Accepted nor 206 Partial Content contains the complete resource.
        case 202, 206: .error
        case 200..<300: .content
        case 301, 302, 303, 307, 308: headers.contains("location") ? .redirect : .error
        default: isMissing(status: status) ? .missing : .error
        }
    }
  }

  /// The start time of the job (a run of a resumable command) that first received this version.
  package var since: Timestamp
  package let status: Int
  package let httpVersion: String
  /// Without cookies and secrets: see `CacheRedactor`.
  package let headers: HTTPHeaders
  /// Nil unless redirects were followed.
  package var finalURL: String?
  package var setsCookies = false
  /// The language or region cookies that a crawl passes on to the page's links, in encoded form. They are stored
  /// because a 304 may omit them.
  package var localeCookies: String?
  /// How much of the body was received.
  package var bodyBytes = 0
  /// How many bytes from the start of the body are stored.
  package internal(set) var storedBytes = 0
  /// Nil unless the whole body was received.
  package var sha256: String?

  package init(since: Timestamp, status: Int, httpVersion: String, headers: HTTPHeaders) {
    self.since = since
    self.status = status
    self.httpVersion = httpVersion
    self.headers = headers
  }

  package static func isMissing(status: Int) -> Bool { status == 404 || status == 410 }

  package var kind: Kind { Kind(status: status, headers: headers) }
  package var exists: Bool { kind == .content || kind == .redirect }
  package var hasWholeBody: Bool { sha256 != nil && storedBytes == bodyBytes }
  package var validators: Validators? { kind == .content ? Validators(headers) : nil }

  /// Whether both responses are known to be the same version. Unless both have a hash, only their validators (`ETag`
  /// and `Last-Modified`) can show that.
  ///
  /// - Parameter trustsDates: false if the requests used different secrets or proxies. Only a hash or an ETag can then
  ///   show that the responses are equal.
  package func isSameVersion(as other: CachedResponse, trustsDates: Bool = true) -> Bool {
    guard kind == other.kind else { return false }
    switch kind {
    case .missing: return true
    case .error: return status == other.status
    case .redirect: return status == other.status && headers["location"] == other.headers["location"]
    case .content:
      if let sha256, let otherHash = other.sha256 { return sha256 == otherHash }
      guard trustsDates else { return validators?.withoutDate?.agree(with: other.headers) == true }
      return self == other || validators?.agree(with: other.headers) == true
    }
  }
}
