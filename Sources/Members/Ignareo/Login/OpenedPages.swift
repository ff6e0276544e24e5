internal import Loop

/// The most recent pages that a logged-in crawl has read on this node. Requesting one of them again can show whether
/// the login has expired.
///
/// They are needed when both the page on which the login ended and the referrer are public, such as a public profile
/// that lists private projects.
final class OpenedPages: Sendable {
  private struct State {
    var recentURLs: [String] = []
    /// A page that is known to open with the login, but not without it.
    var membersOnly: String?
    /// The number of pages that were tested and turned out to be public.
    var publicCount = 0
  }

  private static let maxRecentPages = 8
  /// Testing stops after this many public pages, because each test costs a request and the site may have no private
  /// pages.
  private static let maxPublicPages = 24

  private let state = Lock(State())

  /// The pages to request in order to check the login, with the most promising page first.
  var candidates: [String] {
    state.withLock { state in
      // Return only the members-only page if one is known, and otherwise the recent pages, newest first.
      state.membersOnly.map { [$0] } ?? (state.publicCount < Self.maxPublicPages ? state.recentURLs.reversed() : [])
    }
  }

  var hasMembersOnlyPage: Bool { state.withLock { $0.membersOnly != nil } }

  func add(_ url: String) {
    state.withLock { state in
      if state.recentURLs.count == Self.maxRecentPages { state.recentURLs.removeFirst() }
      state.recentURLs.append(url)
    }
  }

  func recordMembersOnly(_ url: String) { state.withLock { $0.membersOnly = url } }

  func recordPublic(_ url: String) {
    state.withLock { state in
      guard let index = state.recentURLs.firstIndex(of: url) else { return }
      state.recentURLs.remove(at: index)
      state.publicCount += 1
    }
  }
}
