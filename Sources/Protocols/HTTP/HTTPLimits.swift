/// The size limits that the HTTP/1.1 parsers enforce. A request that exceeds a limit is rejected with the status code
/// in parentheses.
package struct HTTPLimits: Sendable, Equatable {
  /// The maximum length of a request line or status line, excluding the line terminator (414).
  package var startLineBytes = 8 * 1024
  /// The maximum total size of a message's header lines (431).
  package var headerBlockBytes = 64 * 1024
  /// The maximum number of header fields in a message (431).
  package var headerFields = 128
  /// The maximum length of a chunk-size line, including extensions (400).
  package var chunkLineBytes = 256
  /// The maximum total size of a message's trailer lines (431).
  package var trailerBlockBytes = 8 * 1024
  /// The maximum number of trailer fields (431).
  package var trailerFields = 32
  /// The maximum size of a body in any framing (413). It is unlimited by default because a streamed body may have any
  /// length; a caller that buffers a body enforces its own limit.
  package var bodyBytes = Int.max
  /// The maximum number of empty lines before a request line or status line (400). Old clients send them after a body.
  package var blankLines = 8

  package init() {}

  package static let standard = HTTPLimits()

  /// The limits for one header or trailer section.
  struct Fields {
    let bytes: Int
    let count: Int
  }

  var headerSection: Fields { Fields(bytes: headerBlockBytes, count: headerFields) }
  var trailerSection: Fields { Fields(bytes: trailerBlockBytes, count: trailerFields) }
}
