internal import Clockwork
internal import Fetch
internal import Loop
internal import Messages

/// A site's response to a probe, which is a request for a known page that checks whether a login is still valid.
struct ProbeOutcome: Equatable, Sendable {
  let status: Int
  /// A hash of the final URL after redirects. It omits the query, which may differ for each redirect.
  let finalURLHash: OnceKey
  /// Set if the response suggests that the client is not logged in, such as a 401 or a redirect to a login page.
  let denial: LoginDenial.Kind?
  let wasRedirected: Bool

  var isAccessible: Bool { status < 300 && denial == nil && !wasRedirected }
  /// Whether the site denied access. A 404 counts, because some sites hide from anonymous visitors that a page exists.
  var isDenied: Bool { denial != nil || wasRedirected || status == 404 }
}

/// Lets the tasks of a node share probes, the requests that check whether their login is still valid.
///
/// A login may expire at any moment, so a task can reuse a probe's outcome only if the probe began after the task
/// received its own suspicious response.
final class LoginProbes: Sendable {
  struct Key: Hashable, Sendable {
    /// A hash that identifies the login.
    let login: OnceKey
    /// A digest of the URL and the headers.
    let request: OnceKey
    /// Whether the probe is sent without the login's cookies.
    let isGuest: Bool
  }

  /// A finished probe: when it began, and its outcome, which is nil if it got no usable response.
  typealias Result = (start: Instant, outcome: ProbeOutcome?)

  enum Claim: Equatable {
    /// The caller must send the probe, and then call `release`.
    case granted
    /// Another task is sending the probe.
    case inFlight
    /// The outcome of an earlier probe that the caller can reuse. It is nil if that probe got no usable response.
    case shared(ProbeOutcome?)
  }

  private struct Entry {
    var isInFlight = false
    var latest: Result?
  }

  /// Bounds the cache, because a crawl may probe a different referrer for each of its pages.
  private static let maxEntries = 256

  private let entries = Lock<[Key: Entry]>([:])

  /// Returns a reusable outcome if there is one, or else whether the caller must send the probe.
  ///
  /// - Parameter suspectedAt: when the caller received its suspicious response, or nil if an outcome of any age is
  ///   acceptable.
  func claim(_ key: Key, since suspectedAt: Instant?) -> Claim {
    entries.withLock { entries in
      // If `suspectedAt` is set, reuse any probe that began since then. If it is nil, reuse any probe that got a usable
      // response.
      if let (start, outcome) = entries[key]?.latest, suspectedAt.map({ start >= $0 }) ?? (outcome != nil) {
        return .shared(outcome)
      }
      guard entries[key]?.isInFlight != true else { return .inFlight }
      if entries.count >= Self.maxEntries, entries[key] == nil { entries = entries.filter(\.value.isInFlight) }
      entries[key, default: Entry()].isInFlight = true
      return .granted
    }
  }

  /// Ends a granted claim.
  ///
  /// - Parameter result: nil if the task was cancelled, in which case the next claim is granted.
  func release(_ key: Key, with result: Result?) {
    entries.withLock { $0[key] = Entry(latest: result ?? $0[key]?.latest) }
  }
}
