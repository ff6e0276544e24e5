internal import HTTP

/// The origin (scheme, host and port) of the response that a variable's value came from, in a flow (a task that runs a
/// scripted sequence of HTTP requests).
///
/// A slash in a value that is inserted into a URL could change which resource the URL names. However, a server may name
/// its own resources like `projects/p/docs/1`. A value's slashes are therefore accepted as path separators if the value
/// came from the URL's own origin.
enum Provenance: Equatable, Sendable {
  case origin(String)
  /// The value came from the flow's arguments, or from several sources.
  case other

  /// Creates the provenance of a response from this URL.
  init(url: some Collection<UInt8>) { self = ParsedURL(url).map { .origin($0.origin) } ?? .other }

  /// Returns the provenance of a value that combines both sources: their origin if they agree, and `other` if they
  /// differ. `earlier` is nil if there is no earlier source.
  func merged(with earlier: Provenance?) -> Provenance { earlier ?? self == self ? self : .other }

  func isOrigin(of url: [UInt8]) -> Bool { self != .other && self == Provenance(url: url) }
}
