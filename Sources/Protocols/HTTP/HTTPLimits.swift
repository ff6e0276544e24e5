/// The size limits that the HTTP/1.1 parsers enforce. The comment on each limit gives, in parentheses, the status code
/// with which a request that exceeds the limit is rejected.
package struct HTTPLimits: Sendable, Equatable {
  /// The maximum length of a request line or status line, excluding the line terminator (414).
  package var maxStartLineBytes = 8 * 1024
  /// The maximum total size of a message's header lines (431).
  package var maxHeaderBlockBytes = 64 * 1024
  /// The maximum number of header fields in a message (431).
  package var maxHeaderFields = 128
  /// The maximum length of a chunk-size line, including extensions (400).
  package var maxChunkLineBytes = 256
  /// The maximum total size of a message's trailer lines (431).
  package var maxTrailerBlockBytes = 8 * 1024
  /// The maximum number of trailer fields (431).
  package var maxTrailerFields = 32
  /// The maximum size of a body in any framing (413). It is unlimited by default because a streamed body may have any
  /// length; a caller that buffers a body enforces its own limit.
  package var maxBodyBytes = Int.max
  /// The maximum number of empty lines before a request line or status line (400). A few are tolerated because old
  /// clients send an extra CRLF after a request body.
  package var maxEmptyLines = 8

  package init() {}

  package static let standard = HTTPLimits()

  /// The limits for one header or trailer section.
  struct SectionLimits {
    let maxBytes: Int
    let maxFields: Int
  }

  var headerSection: SectionLimits { SectionLimits(maxBytes: maxHeaderBlockBytes, maxFields: maxHeaderFields) }
  var trailerSection: SectionLimits { SectionLimits(maxBytes: maxTrailerBlockBytes, maxFields: maxTrailerFields) }
}
