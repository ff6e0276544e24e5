/// The coordinators (one active, the others standbys) that a client may use, and what its requests have learned about
/// them.
///
/// Guarded by: the thread of the client's loop.
package final class CoordinatorGroup: @unchecked Sendable {
  /// The URLs that the user specified. Never empty.
  package let listed: [CoordinatorURL]
  /// The coordinator to try first.
  package private(set) var preferred: CoordinatorURL
  /// Whether a coordinator, a standby or a proxy has responded. Until then, requests fail without waiting, because the
  /// URL may be wrong.
  private(set) var hasResponded = false
  /// The `journal_id` of each coordinator that has reported one. Coordinators with the same ID share a journal.
  var journalIDs: [CoordinatorURL: String] = [:]
  /// The probes of the coordinators that have requests in flight.
  var probes: [CoordinatorURL: LivenessProbe] = [:]

  package init(_ listed: [CoordinatorURL]) {
    self.listed = listed
    preferred = listed[0]
  }

  /// The listed URLs, separated by commas.
  package var text: String { listed.map(\.description).joined(separator: ",") }

  /// Whether two values of `text` refer to the same group. One common URL is enough, because coordinators may
  /// be reordered, added or removed.
  package static func overlap(_ first: String?, _ second: String?) -> Bool {
    guard let first, let second else { return first == second }
    return !Set(first.split(separator: ",")).isDisjoint(with: second.split(separator: ","))
  }

  /// Records that `url` served a request.
  func recordActive(_ url: CoordinatorURL) {
    preferred = url
    hasResponded = true
  }

  /// Records that a response from `url` was cut off, so that the next request starts with another coordinator.
  func recordInterruption(_ url: CoordinatorURL) {
    guard url == preferred else { return }
    preferred = listed[listed.firstIndex(of: url).map { ($0 + 1) % listed.count } ?? 0]
  }

  /// Records that a server exists at one of the URLs, although it did not serve a request.
  func recordResponse() { hasResponded = true }
}

/// One pass of a request over the coordinators. It yields each coordinator once, in the order in which to try them.
struct FailoverRound {
  /// The maximum number of redirect targets that the user did not list. It bounds a chain of redirects.
  private static let maxUnlisted = 4

  private let listed: [CoordinatorURL]
  private var queue: [CoordinatorURL]
  private var unlisted: Set<CoordinatorURL> = []

  init(_ listed: [CoordinatorURL], first: CoordinatorURL) {
    self.listed = listed
    queue = [first] + listed.filter { $0 != first }
    if !listed.contains(first) { unlisted.insert(first) }
  }

  mutating func next() -> CoordinatorURL? { queue.isEmpty ? nil : queue.removeFirst() }

  /// Handles a redirect. A target that the user listed is tried next. Any other target is tried last, because NAT may
  /// make its address unreachable while a listed URL leads to the same coordinator.
  mutating func redirect(to target: CoordinatorURL) {
    if listed.contains(target) {
      if let index = queue.firstIndex(of: target) { queue.insert(queue.remove(at: index), at: 0) }
    } else if unlisted.count < Self.maxUnlisted, unlisted.insert(target).inserted {
      queue.append(target)
    }
  }
}
