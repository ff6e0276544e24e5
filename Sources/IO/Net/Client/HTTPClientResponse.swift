package import HTTP

/// A whole answer.
package struct HTTPClientResponse: Sendable {
  /// What comes before the body.
  package struct Head: Sendable {
    package var status: Int
    /// Where the answer came from: after redirects not what was asked for.
    package var url: String
    /// `1.0`, `1.1` or `2`.
    package var httpVersion: String
    package var headers: HTTPHeaders

    package init(status: Int, url: String, httpVersion: String, headers: HTTPHeaders) {
      self.status = status
      self.url = url
      self.httpVersion = httpVersion
      self.headers = headers
    }
  }

  package var head: Head
  package var body: [UInt8]
  /// Of the decoded body, also where it was not kept.
  package var bodyBytes: Int
  package var timing: HTTPClientTiming
  /// What a long body takes of its client's budget, as long as somebody holds on to this.
  package var share: BodyShare?
  /// How many were followed.
  package var redirects: UInt8 = 0

  /// If so, a server may have acted on the request, whatever the final status is.
  package var wasRedirected: Bool { redirects > 0 }
  package var status: Int { head.status }
  package var url: String { head.url }
  package var httpVersion: String { head.httpVersion }
  package var headers: HTTPHeaders { head.headers }
}

extension HTTPClientResponse {
  /// One without a body, which no transfer has produced.
  package init(_ head: Head) { self.init(head: head, body: [], bodyBytes: 0, timing: HTTPClientTiming()) }
}

/// When each stage was over, counted from `start`, waits and redirects included; a stage that did not happen (a
/// kept-alive connection, no TLS) takes no time: `connect` is then where `dns` is, and `tls` is zero.
package struct HTTPClientTiming: Hashable, Sendable {
  package var dns: Duration = .zero
  package var connect: Duration = .zero
  package var tls: Duration = .zero
  package var firstByte: Duration = .zero
  package var total: Duration = .zero
}
