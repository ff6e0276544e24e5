internal import Clockwork
internal import Loop

/// A node's cache of robots.txt files, for crawls that treat each input row as a separate site. Only one task at a time
/// requests a given file, and the other tasks wait for its outcome.
final class RobotsCache: Sendable {
  /// The files of one batch.
  struct Scope: Sendable {
    fileprivate let cache: RobotsCache
    fileprivate let batch: String

    /// Looks up the origin's file. If the file is neither cached nor being fetched, the caller must fetch it.
    func claim(_ origin: String) -> Claim { cache.claim(Key(batch: batch, origin: origin)) }

    /// Ends a granted claim and passes the outcome to the waiting tasks.
    ///
    /// - Parameter outcome: nil if the task was cancelled, in which case the next claim is granted. A failure is not
    ///   cached, so only the tasks that are already waiting receive it.
    func release(_ origin: String, with outcome: Outcome?) { cache.release(Key(batch: batch, origin: origin), outcome) }

    /// Caches the file under a second origin, the one to which the robots.txt request was redirected.
    func insert(_ fetch: RobotsFetch, for origin: String) {
      cache.state.withLock { $0.files.insert(fetch, bytes: fetch.byteCount, for: Key(batch: batch, origin: origin)) }
    }
  }

  typealias Outcome = Result<RobotsFetch, TaskFailure>

  enum Claim {
    case cached(RobotsFetch)
    /// The caller must request the file, and then call `release`.
    case granted
    case inFlight(Flight)
  }

  /// A request that another task is sending.
  final class Flight: Sendable {
    enum Completion {
      case cancelled
      case completed(Outcome)
    }

    fileprivate let state = Lock<Completion?>(nil)

    /// Nil while the request is in flight.
    var completion: Completion? { state.withLock { $0 } }
  }

  private struct Key: Hashable {
    let batch: String
    let origin: String
  }

  private struct State {
    // Entries live long because a crawl with `depth` is breadth-first, so a site's next pages wait for the current
    // pages of all other sites.
    var files = GenerationalCache<Key, RobotsFetch>(generationBytes: 64 << 20, generationAge: .seconds(3_600))
    var flights: [Key: Flight] = [:]
  }

  private let state = Lock(State())

  func scope(batch: String?) -> Scope { Scope(cache: self, batch: batch ?? "") }

  /// Evicts old entries. Call this regularly to free the files of finished batches.
  func expire(at now: Instant) { state.withLock { $0.files.expire(at: now) } }

  private func claim(_ key: Key) -> Claim {
    state.withLock { state in
      if let fetch = state.files.value(for: key) { return .cached(fetch) }
      if let flight = state.flights[key] { return .inFlight(flight) }
      state.flights[key] = Flight()
      return .granted
    }
  }

  private func release(_ key: Key, _ outcome: Outcome?) {
    let flight = state.withLock { state in
      if case .success(let fetch) = outcome { state.files.insert(fetch, bytes: fetch.byteCount, for: key) }
      return state.flights.removeValue(forKey: key)
    }
    flight?.state.withLock { $0 = outcome.map(Flight.Completion.completed) ?? .cancelled }
  }
}
