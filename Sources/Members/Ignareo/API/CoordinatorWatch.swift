internal import Clockwork
internal import Loop
internal import Messages

/// Looks for evidence that the coordinator of a detached shard is gone, for as long as the shard's grace period runs.
/// It starts early, because a host that refuses connections now may be switched off later.
///
/// Guarded by: the task pool's event loop.
final class CoordinatorWatch: @unchecked Sendable {
  /// Returns whether the process is known to have ended. A node that does not gossip never knows.
  var hasExited: @Sendable (MemberProcessID) async -> Bool = { _ in false }
  private let registry: ShardRegistry
  private let claims: CoordinatorClaims
  private let loop: EventLoop
  private var watching: Task<Void, Never>?

  init(_ registry: ShardRegistry, _ claims: CoordinatorClaims, on loop: EventLoop) {
    self.registry = registry
    self.claims = claims
    self.loop = loop
  }

  /// Call this when a shard's connection has broken.
  func start() {
    guard watching == nil else { return }
    watching = loop.spawn { [self] in
      // A process that dies closes its connections slightly before its port.
      var delay = Limits.firstExitProbeDelay
      while (try? await loop.sleep(for: delay)) != nil, await check() { delay = Limits.exitProbeInterval }
      watching = nil
    }
  }

  /// - Returns: whether any shard had no evidence yet.
  private func check() async -> Bool {
    let waiting = registry.shards.values.compactMap(\.graceInNeedOfEvidence)
    for (sender, graces) in Dictionary(grouping: waiting, by: \.reader.sender) {
      var isGone = claims.isReplaced(sender)
      if !isGone, let process = graces[0].reader.process { isGone = await hasExited(process) }
      // Another process may have attached in the meantime.
      for grace in graces where isGone && grace.reader.sender == sender { grace.coordinatorIsGone() }
    }
    return !waiting.isEmpty
  }
}
