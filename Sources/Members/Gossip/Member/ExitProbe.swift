import Glibc
import Loop
package import Messages
import Swim

/// Looks for evidence that a member's process has ended. Gossip's `dead` is no evidence, because a network partition
/// causes it too.
package struct ExitProbe: Sendable {
  private static let connectTimeout = Duration.seconds(1)

  private let membership: Membership

  package init(_ membership: Membership) { self.membership = membership }

  /// Whether the process has left the cluster, a new process has replaced it, or its gossip port refuses connections.
  /// Must be called on the membership's loop.
  package func hasExited(_ process: MemberProcessID) async -> Bool {
    // What gossip says about an earlier process is no evidence about this one.
    guard let started = membership.member(named: process.name)?.meta.started, started >= process.started else {
      return false
    }
    return started > process.started ? true : await hasExited(memberNamed: process.name)
  }

  /// Like `hasExited(_:)`, for the member's latest process. A restarted coordinator may know the member only from its
  /// saved peers.
  package func hasExited(memberNamed name: String) async -> Bool {
    let member = membership.member(named: name)
    if member?.state == .left { return true }
    guard let address = member?.gossip ?? membership.peers?.address(of: name) else { return false }
    switch await connect(to: address) {
    case .failure(let error): return error.errno == ECONNREFUSED
    // A new process may have taken over the address under another name.
    case .success:
      return member?.isAlive != true
        && membership.members.contains { $0.gossip == address && $0.isAlive && $0.name != name }
    }
  }

  private func connect(to address: SocketAddress) async -> Result<Void, LoopError> {
    await withUnsafeContinuation { continuation in
      TCPConnection.connect(to: address, on: membership.loop, timeout: Self.connectTimeout) { result in
        continuation.resume(returning: result.map { $0.close() })
      }
    }
  }
}
