import Clockwork
import Gossip
import Loop
import Net

/// Keeps a `TargetGuard`'s list of member addresses current.
///
/// Guarded by: the loop's thread.
final class TargetGuardUpdater {
  /// Coalesces updates, since thousands of members may change at once.
  private static let delay = Duration.milliseconds(100)

  private let targetGuard: TargetGuard
  private let loop: EventLoop
  private let interfaces = LocalAddresses.all.map(\.address)
  /// With a wildcard address or a mapped port, this member listens on addresses that it does not advertise.
  private var ownAddresses: [SocketAddress] = []
  private var timer: LoopTimer?

  /// Starts following `membership`, which retains the updater.
  ///
  /// - Parameter http: the bound address of this member's API.
  static func start(_ targetGuard: TargetGuard, _ membership: Membership, http: SocketAddress, on loop: EventLoop) {
    let updater = TargetGuardUpdater(targetGuard, bound: [http, membership.boundAddress], on: loop)
    updater.update(from: membership)
    membership.observe { [weak membership] _, _ in
      if let membership { updater.scheduleUpdate(from: membership) }
    }
  }

  private init(_ targetGuard: TargetGuard, bound: [SocketAddress], on loop: EventLoop) {
    self.targetGuard = targetGuard
    self.loop = loop
    ownAddresses = bound.flatMap { address in
      address.isUnspecified ? interfaces.map { $0.with(port: address.port) } : [address]
    }
  }

  private func scheduleUpdate(from membership: Membership) {
    guard timer?.isPending != true else { return }
    timer = loop.schedule(after: Self.delay) { [weak self, weak membership] in
      if let membership { self?.update(from: membership) }
    }
  }

  private func update(from membership: Membership) {
    let addresses = membership.members.flatMap(\.listenAddresses) + ownAddresses
    // Another member on this machine may listen on a wildcard address, and so on loopback too.
    let onLoopback = addresses.filter { address in interfaces.contains { $0.ipBytes == address.ipBytes } }
      .map { SocketAddress.loopback(port: $0.port) }
    targetGuard.update(members: addresses + onLoopback)
  }
}
