import HTTP
import Loop
import Swim

/// The I/O side of joining a cluster: it resolves the seed addresses, holds up startup until the first response, and
/// remembers why the last attempt failed. The `Swim` state machine decides when to contact which seed.
///
/// Guarded by: the loop's thread.
final class ClusterJoin: @unchecked Sendable {
  /// The result that startup waits for.
  enum Outcome {
    /// No name conflict is known: a seed has responded, or none did in time. Joining continues in the background.
    case proceed
    /// A live member at this address already has the local member's name.
    case nameTaken(by: Swim.Address)
  }

  private let loop: EventLoop
  private let log: Log
  private let ownAddress: SocketAddress
  private var seeds: JoinAddresses?
  /// The push/pulls in progress that are attempts to join.
  private var attempts: Set<Swim.OutgoingExchange> = []
  /// The continuation and timeout of the `start` call that is waiting; nil if none is.
  private var startup: (continuation: UnsafeContinuation<Outcome, Never>, timeout: LoopTimer)?

  /// Whether `--join` named any seeds. Otherwise the only seeds are the peers saved before a restart.
  let hasExplicitSeeds: Bool
  /// How the most recent attempt ended, which explains a join that keeps failing.
  private(set) var lastFailure: StreamFailure?

  init(ownAddress: SocketAddress, hasExplicitSeeds: Bool, on loop: EventLoop, log: Log) {
    self.loop = loop
    self.log = log
    self.ownAddress = ownAddress
    self.hasExplicitSeeds = hasExplicitSeeds
  }

  var isStartupWaiting: Bool { startup != nil }

  /// Starts resolving the seeds, and waits for `finishStartup` or a timeout.
  ///
  /// - Parameter join: called with all seed addresses whenever they change, until `stop`.
  func start(seeds names: [Authority], join: @escaping ([Swim.Address]) -> Void) async -> Outcome {
    guard !names.isEmpty else { return .proceed }
    return await withUnsafeContinuation { (continuation: UnsafeContinuation<Outcome, Never>) in
      let timeout = loop.schedule(after: GossipLimits.firstJoinResponseTimeout) { [weak self] in
        self?.finishStartup(.proceed)
      }
      startup = (continuation, timeout)
      let seeds = JoinAddresses(names, on: loop, log: log) { [weak self] in self?.handleResolved($0, join: join) }
      self.seeds = seeds
      handleResolved(seeds.all, join: join)
    }
  }

  /// Lets `start` return, if it still waits.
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

  /// Records how a push/pull ended, if it is an attempt to join. An attempt that got a response is recorded with the
  /// cause `joinFailed`, which is shown only if the state machine then reports that the join is failing.
  func recordEnd(of exchange: Swim.OutgoingExchange, _ failure: StreamFailure) {
    if attempts.remove(exchange) != nil { lastFailure = failure }
  }

  private func handleResolved(_ addresses: [SocketAddress], join: ([Swim.Address]) -> Void) {
    guard !addresses.isEmpty else { return }
    join(addresses.map { Swim.Address($0) })
    // The state machine never contacts its own address, so if that is the only seed, no response will come.
    if addresses == [ownAddress] { finishStartup(.proceed) }
  }
}
