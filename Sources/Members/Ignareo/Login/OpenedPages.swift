internal import Loop

/// The latest pages that a logged-in crawl has read on this node. One of them may show that the login is lost when the
/// landing page and the referrer are public, as a profile that lists private projects is.
final class OpenedPages: Sendable {
  private struct State {
    var latest: [String] = []
    /// A page that has opened with the login, and not without it.
    var membersOnly: String?
    var publicCount = 0
  }

  private static let keptPages = 8
  /// A site without private pages pays with a request for each that is tried.
  private static let publicLimit = 24

  private let state = Lock(State())

  /// The likeliest first.
  var witnesses: [String] {
    state.withLock { state in
      state.membersOnly.map { [$0] } ?? (state.publicCount < Self.publicLimit ? state.latest.reversed() : [])
    }
  }

  var hasMembersOnlyPage: Bool { state.withLock { $0.membersOnly != nil } }

  func add(_ url: String) {
    state.withLock { state in
      if state.latest.count == Self.keptPages { state.latest.removeFirst() }
      state.latest.append(url)
    }
  }

  func recordMembersOnly(_ url: String) { state.withLock { $0.membersOnly = url } }

  func recordPublic(_ url: String) {
    state.withLock { state in
      guard let index = state.latest.firstIndex(of: url) else { return }
      state.latest.remove(at: index)
      state.publicCount += 1
    }
  }
}
