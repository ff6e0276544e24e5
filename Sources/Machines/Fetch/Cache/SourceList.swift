/// The sources that have received or confirmed one version of a response.
///
/// A source stands for a request's secrets and proxy. Those are no part of an entry's key, because a watch with a new
/// token each night must keep its baseline. But the server may send each source another body under the same date.
package struct SourceList: Equatable, Sendable {
  package static let capacity = 8

  /// From the least recent. Empty for a version that release 0.6.0 has stored.
  package private(set) var ids: [String]
  /// Whether the version has replaced one that another source received during the same job.
  package private(set) var isContested: Bool

  package init(_ ids: [String] = [], isContested: Bool = false) {
    self.ids = ids.suffix(Self.capacity)
    self.isContested = isContested
  }

  /// Whether a date may confirm the version for this source. The first source adopts a version without a list.
  package func admits(_ source: String) -> Bool { ids.isEmpty || ids.contains(source) }

  /// False if either list is empty, since that is no evidence.
  func isDisjoint(with other: SourceList) -> Bool {
    !ids.isEmpty && !other.ids.isEmpty && !other.ids.contains(where: admits)
  }

  package func adding(_ sources: [String]) -> SourceList {
    SourceList(ids.filter { !sources.contains($0) } + sources, isContested: isContested)
  }

  /// For a version that takes the place of one with the `replaced` sources.
  func replacing(_ replaced: SourceList) -> SourceList {
    SourceList(ids, isContested: replaced.isContested || isDisjoint(with: replaced))
  }
}
