internal import HTTP

/// The origin (scheme, host and port) of the response that a variable's value came from, in a flow (a task that runs a
/// scripted sequence of HTTP requests). When a value is inserted into a URL of the same origin, its slashes are
/// accepted as path separators, because a server may name its own resources like `projects/p/docs/1`.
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
