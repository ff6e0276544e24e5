internal import HTTP

/// Where a flow's value came from. A server may name its own resources with slashes, as in `projects/p/docs/1`.
enum Provenance: Equatable, Sendable {
  case origin(String)
  /// The flow's arguments, or several sources.
  case other

  /// That of a response from this URL.
  init(url: some Collection<UInt8>) { self = ParsedURL(url).map { .origin($0.origin) } ?? .other }

  /// For a value that is made of both. Nil stands for no value so far.
  func merged(with earlier: Provenance?) -> Provenance { earlier ?? self == self ? self : .other }

  func isOrigin(of url: [UInt8]) -> Bool { self != .other && self == Provenance(url: url) }
}
