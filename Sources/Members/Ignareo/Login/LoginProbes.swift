internal import Clockwork
internal import Fetch
internal import Loop
internal import Messages

/// How a site has responded to a page that was requested as a witness of a login.
struct ProbeOutcome: Equatable, Sendable {
  let status: Int
  /// Without its query, which may differ for each redirect.
  let end: OnceKey
  let denial: LoginDenial.Kind?
  let wasRedirected: Bool

  var isOpen: Bool { status < 300 && denial == nil && !wasRedirected }
  /// Some sites hide from a visitor that a page exists.
  var isTurnedAway: Bool { denial != nil || wasRedirected || status == 404 }
}

/// Lets the tasks of a node share the requests that check their login.
///
/// A login may end at any moment, so a response proves something only to the tasks whose doubt arose before its request
/// began.
final class LoginProbes: Sendable {
  struct Key: Hashable, Sendable {
    let login: OnceKey
    /// A digest of the URL and the headers.
    let request: OnceKey
    let isGuest: Bool
  }

  typealias Result = (start: Instant, outcome: ProbeOutcome?)

  enum Claim: Equatable {
    /// The caller sends the request, and then calls `release`.
    case granted
    /// Another task is sending it.
    case taken
    /// Nil if that request got no usable response.
    case shared(ProbeOutcome?)
  }

  private struct Entry {
    var isTaken = false
    var latest: Result?
  }

  /// A crawl has a referrer for each of its pages.
  private static let keptEntries = 256

  private let entries = Lock<[Key: Entry]>([:])

  /// - Parameter doubt: when it arose; nil if a response of any age will do.
  func claim(_ key: Key, since doubt: Instant?) -> Claim {
    entries.withLock { entries in
      if let (start, outcome) = entries[key]?.latest, doubt.map({ start >= $0 }) ?? (outcome != nil) {
        return .shared(outcome)
      }
      guard entries[key]?.isTaken != true else { return .taken }
      if entries.count >= Self.keptEntries, entries[key] == nil { entries = entries.filter(\.value.isTaken) }
      entries[key, default: Entry()].isTaken = true
      return .granted
    }
  }

  /// - Parameter result: nil if the task was cancelled, which grants the next claim.
  func release(_ key: Key, with result: Result?) {
    entries.withLock { $0[key] = Entry(latest: result ?? $0[key]?.latest) }
  }
}
