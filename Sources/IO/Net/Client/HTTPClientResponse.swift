package import HTTP

/// A complete HTTP response, with its collected body. It is the result of an `HTTPTransfer`: one request of an
/// `HTTPClient`, including its redirects.
package struct HTTPClientResponse: Sendable {
  /// The status line and headers of a response.
  package struct Head: Sendable {
    package var status: Int
    /// The effective URL, which differs from the requested one after redirects.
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
  /// The size of the body after decompression, even if the body was not kept.
  package var bodyBytes: Int
  package var timing: HTTPClientTiming
  /// The memory that `body` has reserved in the client's `BodyBudget`, the memory limit for bodies. Only a large body
  /// has a reservation. The bytes return to the budget when the last reference to the reservation is released.
  package var reservation: BodyReservation?
  /// The number of redirects followed.
  package var redirects: UInt8 = 0

  /// Whether a redirect was followed. If so, the server that redirected may have acted on the request, even if the
  /// final status is an error.
  package var wasRedirected: Bool { redirects > 0 }
  package var status: Int { head.status }
  package var url: String { head.url }
  package var httpVersion: String { head.httpVersion }
  package var headers: HTTPHeaders { head.headers }
}

extension HTTPClientResponse {
  /// Creates a synthetic response with an empty body, for a caller that did not perform a transfer.
  package init(_ head: Head) { self.init(head: head, body: [], bodyBytes: 0, timing: HTTPClientTiming()) }
}

/// The time at which each phase of a request completed, measured from the creation of its `HTTPTransfer`, queueing and
/// redirects included.
///
/// On a reused connection `connect` equals `dns`, and without a TLS handshake `tls` is zero.
package struct HTTPClientTiming: Hashable, Sendable {
  package var dns: Duration = .zero
  package var connect: Duration = .zero
  package var tls: Duration = .zero
  package var firstByte: Duration = .zero
  package var total: Duration = .zero
}
