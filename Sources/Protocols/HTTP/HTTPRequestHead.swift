/// The request line and header fields of an HTTP request. The text is stored in `headers.bytes`, and the `ByteRange`
/// properties are ranges in that array.
///
/// Properties such as `method` and `path` create a string on each access. `methodIs` compares the method without
/// creating a string.
package struct HTTPRequestHead: Sendable {
  package let headers: HTTPHeaders
  package let version: HTTPVersion
  /// How the body is delimited. It is never `untilClose`.
  package let framing: HTTPFraming
  /// Whether another request may follow on this connection, according to the version and the `Connection` field (RFC
  /// 9112, section 9.3).
  package let keepsAlive: Bool
  /// Whether the client waits for `100 Continue` before it sends the body.
  package let expectsContinue: Bool
  let methodRange: ByteRange
  let targetRange: ByteRange
  /// The target's path. For an absolute URL, it excludes the scheme and authority. It is empty for `CONNECT` and for
  /// `OPTIONS *`.
  let pathRange: ByteRange
  /// The query after the question mark; empty if there is none.
  let queryRange: ByteRange
  let authorityRange: ByteRange?

  package var method: String { text(methodRange) }

  package func methodIs(_ method: StaticString) -> Bool {
    // The pointer is valid because a `StaticString` lives as long as the process.
    let methodBytes = UnsafeBufferPointer(start: method.utf8Start, count: method.utf8CodeUnitCount)
    return headers.bytes[methodRange.range].elementsEqual(methodBytes)
  }

  /// Whether the method is safe, that is, read-only (RFC 9110, section 9.2.1).
  package var isSafe: Bool { methodIs("GET") || methodIs("HEAD") || methodIs("OPTIONS") || methodIs("TRACE") }

  /// The request target exactly as it was sent.
  package var target: String { text(targetRange) }

  /// The path as it was sent, percent-encoding included.
  package var path: String { text(pathRange) }

  /// The percent-decoded segments of the path: `/tasks/a%2Fb` yields `["tasks", "a/b"]` and `/` yields `[]`. A trailing
  /// slash yields an empty last segment.
  package var pathSegments: [String] {
    var segments: [String] = []
    var rest = headers.bytes[pathRange.range].drop { $0 != Octet.slash }
    guard rest.count > 1 else { return [] }
    segments.reserveCapacity(4)
    while rest.popFirst() != nil {
      let part = rest.prefix { $0 != Octet.slash }
      rest = rest[part.endIndex...]
      let decoded = part.contains(Octet.percent) ? PercentEncoding.decoded(part, plusIsSpace: false)[...] : part
      segments.append(String(decoding: decoded, as: UTF8.self))
    }
    return segments
  }

  /// The host and optional port that the request is addressed to. They come from the request target if it has an
  /// authority, and otherwise from the `Host` field. The value is nil for an HTTP/1.0 request with neither, and an
  /// empty string if `Host` is empty.
  package var authority: String? { authorityRange.map(text) }

  package var query: Query { Query(headers.bytes[queryRange.range]) }

  private func text(_ byteRange: ByteRange) -> String {
    String(decoding: headers.bytes[byteRange.range], as: UTF8.self)
  }
}

extension HTTPRequestHead: CustomStringConvertible {
  package var description: String { "\(method) \(target)" }
}
