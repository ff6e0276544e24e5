internal import Clockwork
internal import Loop

/// The robots.txt files of crawls with separate sites on this node. Only one task at a time requests a file, and the
/// others share its outcome.
final class RobotsCache: Sendable {
  /// The files of one batch.
  struct Scope: Sendable {
    fileprivate let cache: RobotsCache
    fileprivate let batch: String

    func claim(_ origin: String) -> Claim { cache.claim(Key(batch: batch, origin: origin)) }

    /// - Parameter outcome: nil if the task was cancelled, which grants the next claim. A failure is not kept, so
    ///   only the tasks that are waiting get it.
    func release(_ origin: String, with outcome: Outcome?) { cache.release(Key(batch: batch, origin: origin), outcome) }

    /// For the origin to which another one's file has redirected.
    func insert(_ fetch: RobotsFetch, for origin: String) {
      cache.state.withLock { $0.files.insert(fetch, bytes: fetch.byteCount, for: Key(batch: batch, origin: origin)) }
    }
  }

  typealias Outcome = Result<RobotsFetch, TaskFailure>

  enum Claim {
    case known(RobotsFetch)
    /// The caller requests the file, and then calls `release`.
    case granted
    case taken(Flight)
  }

  /// A request that another task is sending.
  final class Flight: Sendable {
    enum End {
      case cancelled
      case completed(Outcome)
    }

    fileprivate let state = Lock<End?>(nil)

    /// Nil while the request is in flight.
    var end: End? { state.withLock { $0 } }
  }

  private struct Key: Hashable {
    let batch: String
    let origin: String
  }

  private struct State {
    // With `depth`, a site's next pages wait for those of all other sites.
    var files = GenerationalCache<Key, RobotsFetch>(generationBytes: 64 << 20, generationAge: .seconds(3_600))
    var flights: [Key: Flight] = [:]
  }

  private let state = Lock(State())

  func scope(batch: String?) -> Scope { Scope(cache: self, batch: batch ?? "") }

  /// Call it regularly, so that the files of a finished batch leave the memory.
  func expire(at now: Instant) { state.withLock { $0.files.expire(at: now) } }

  private func claim(_ key: Key) -> Claim {
    state.withLock { state in
      if let fetch = state.files.value(for: key) { return .known(fetch) }
      if let flight = state.flights[key] { return .taken(flight) }
      state.flights[key] = Flight()
      return .granted
    }
  }

  private func release(_ key: Key, _ outcome: Outcome?) {
    let flight = state.withLock { state in
      if case .success(let fetch) = outcome { state.files.insert(fetch, bytes: fetch.byteCount, for: key) }
      return state.flights.removeValue(forKey: key)
    }
    flight?.state.withLock { $0 = outcome.map(Flight.End.completed) ?? .cancelled }
  }
}
