internal import HTTP

/// The origin of the response that a variable's value came from, in a flow (a task that runs a scripted sequence of
/// HTTP requests). A value is trusted more in a URL of the same origin, because a server may name its own resources
/// with slashes, as in `projects/p/docs/1`.
enum Provenance: Equatable, Sendable {
  case origin(String)
  /// The value came from the flow's arguments, or from several sources.
  case other

  /// Creates the provenance of a response from this URL.
  init(url: some Collection<UInt8>) { self = ParsedURL(url).map { .origin($0.origin) } ?? .other }

  /// Returns the provenance of a value that combines both sources. `earlier` is nil if there is no earlier source.
  func merged(with earlier: Provenance?) -> Provenance { earlier ?? self == self ? self : .other }

  func isOrigin(of url: [UInt8]) -> Bool { self != .other && self == Provenance(url: url) }
}
