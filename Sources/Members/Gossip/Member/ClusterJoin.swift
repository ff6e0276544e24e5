import HTTP
import Loop
import Swim

/// The I/O side of joining a cluster through seeds, the members whose addresses are known in advance. It resolves the
/// seeds' names, delays startup briefly until a seed responds, and remembers why the last attempt failed. The `Swim`
/// state machine decides when to contact which seed.
///
/// Guarded by: the loop's thread.
final class ClusterJoin: @unchecked Sendable {
  /// The result that startup waits for.
  enum Outcome {
    /// Startup may continue: either a seed's response showed no name conflict, or no response is available yet. Joining
    /// continues in the background.
    case proceed
    /// A live member at this address already has the local member's name.
    case nameTaken(by: Swim.Address)
  }

  private let loop: EventLoop
  private let log: Log
  private let ownAddress: SocketAddress
  private var seeds: JoinAddresses?
  /// The push/pulls in progress that are attempts to join. A push/pull swaps full member lists with a peer over TCP,
  /// and an `OutgoingExchange` identifies its request and response.
  private var attempts: Set<Swim.OutgoingExchange> = []
  /// The continuation and timeout of the `start` call that is waiting; nil if none is.
  private var startup: (continuation: UnsafeContinuation<Outcome, Never>, timeout: LoopTimer)?

  /// Whether `--join` named any seeds. If false, the only seeds are the peers saved before a restart.
  let hasExplicitSeeds: Bool
  /// The failure of the most recent attempt to join, used to explain a join that keeps failing. See `recordEnd`.
  private(set) var lastFailure: StreamFailure?

  init(ownAddress: SocketAddress, hasExplicitSeeds: Bool, on loop: EventLoop, log: Log) {
    self.loop = loop
    self.log = log
    self.ownAddress = ownAddress
    self.hasExplicitSeeds = hasExplicitSeeds
  }

  var isStartupWaiting: Bool { startup != nil }

  /// Starts resolving the seeds, and waits for `finishStartup` or a timeout. Returns at once if there are no seeds.
  ///
  /// - Parameter join: called with all seed addresses as soon as any is known, and again whenever they change, until
  ///   `stop`.
  func start(seeds seedAuthorities: [Authority], join: @escaping ([Swim.Address]) -> Void) async -> Outcome {
    guard !seedAuthorities.isEmpty else { return .proceed }
    return await withUnsafeContinuation { (continuation: UnsafeContinuation<Outcome, Never>) in
      let timeout = loop.schedule(after: GossipLimits.firstJoinResponseTimeout) { [weak self] in
        self?.finishStartup(.proceed)
      }
      startup = (continuation, timeout)
      let seeds = JoinAddresses(seedAuthorities, on: loop, log: log) { [weak self] in
        self?.handleResolved($0, join: join)
      }
      self.seeds = seeds
      handleResolved(seeds.all, join: join)
    }
  }

  /// Makes a waiting `start` call return `outcome`. Does nothing if no call is waiting.
  func finishStartup(_ outcome: Outcome) {
    guard let startup else { return }
    self.startup = nil
    startup.timeout.cancel()
    startup.continuation.resume(returning: outcome)
  }

  /// Stops resolving the seeds.
  func stop() { seeds?.stop() }

  func recordAttempt(_ exchange: Swim.OutgoingExchange) { attempts.insert(exchange) }

  func isAttempt(_ exchange: Swim.OutgoingExchange) -> Bool { attempts.contains(exchange) }

  /// Stores `failure` as `lastFailure` if `exchange` is an attempt to join. `Membership` also calls this for an attempt
  /// that got a response, with the provisional cause `joinFailed`, because the state machine may still reject the
  /// response. `lastFailure` is logged only if the state machine reports that the join is failing.
  func recordEnd(of exchange: Swim.OutgoingExchange, _ failure: StreamFailure) {
    if attempts.remove(exchange) != nil { lastFailure = failure }
  }

  private func handleResolved(_ addresses: [SocketAddress], join: ([Swim.Address]) -> Void) {
    guard !addresses.isEmpty else { return }
    join(addresses.map { Swim.Address($0) })
    // The state machine never contacts this member's own address. If that address is the only seed, no response will
    // come, so there is nothing to wait for.
    if addresses == [ownAddress] { finishStartup(.proceed) }
  }
}
