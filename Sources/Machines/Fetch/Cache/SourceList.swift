/// The sources that have received or revalidated one cached version of a response.
///
/// A source identifies the secrets and the proxy that a request used. They are not part of the cache key, because a
/// nightly job that gets a new token for each run must still find the previous version to compare with. But the server
/// may send each source a different body with the same `Last-Modified` date.
package struct SourceList: Equatable, Sendable {
  package static let capacity = 8

  /// Ordered from least to most recent. Empty for a version that was stored by release 0.6.0.
  package private(set) var ids: [String]
  /// Whether the version has replaced one that another source received during the same job.
  package private(set) var isContested: Bool

  package init(_ ids: [String] = [], isContested: Bool = false) {
    self.ids = ids.suffix(Self.capacity)
    self.isContested = isContested
  }

  /// Whether the `Last-Modified` date is enough to revalidate the version for this source. An empty list admits any
  /// source.
  package func admits(_ source: String) -> Bool { ids.isEmpty || ids.contains(source) }

  /// False if either list is empty, since that is no evidence.
  func isDisjoint(with other: SourceList) -> Bool {
    !ids.isEmpty && !other.ids.isEmpty && !other.ids.contains(where: admits)
  }

  package func adding(_ sources: [String]) -> SourceList {
    SourceList(ids.filter { !sources.contains($0) } + sources, isContested: isContested)
  }

  /// Returns the list for a version that replaces another version, whose sources are `replaced`.
  func replacing(_ replaced: SourceList) -> SourceList {
    SourceList(ids, isContested: replaced.isContested || isDisjoint(with: replaced))
  }
}
