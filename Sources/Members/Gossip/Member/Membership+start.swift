import Clockwork
package import Flags
package import Loop
import Swim

extension Membership {
  /// Binds, introduces this process and begins to join. On the loop.
  ///
  /// - Parameters:
  ///   - http: where this process's API is bound; others are told how to dial it.
  ///   - tags: the member's own, shown at `/nodes`.
  ///   - dataFolder: where the other members are remembered, so that a restart finds them; nil for nowhere.
  /// - Throws: when the port is taken, a flag cannot be meant, the key file cannot be read, or the name is taken.
  package static func start(
    _ options: MembershipOptions, role: MemberRole, http: SocketAddress, tags: [String: String] = [:],
    dataFolder: String? = nil, on loop: EventLoop, log: Log
  ) async throws(StartError) -> Membership {
    let end = loop.now + GossipLimits.predecessorWait
    while true {
      let membership = try await bind(options, role: role, http: http, tags: tags, on: loop, log: log)
      guard case .nameTaken(let other) = await membership.begin(joining: options.join, remembering: dataFolder) else {
        return membership
      }
      // A process that was killed is listed until it is found dead: whoever has its folder now waits for that.
      let name = membership.name
      let waits = membership.peers?.remembersCluster(without: name) == true && loop.now < end
      membership.close()
      if waits {
        log.info(
          "name_awaited", ["name": name, "held_by": "\(other)", "effect": "starts once that member is declared dead"])
        if (try? await loop.sleep(for: GossipLimits.predecessorLook)) != nil { continue }
      }
      throw StartError(
        "the name '\(name)' is taken by a live member at \(other); choose another --name, or stop that one first "
          + "(if it was killed, it is declared dead within seconds)")
    }
  }
}
