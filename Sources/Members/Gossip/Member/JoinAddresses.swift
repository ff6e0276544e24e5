import Clockwork
import HTTP
import Loop

/// The addresses of the seeds: the existing members that this process contacts to join the cluster, such as those given
/// to `--join`. Host names are resolved periodically, since their addresses can change. After each change, `onChange`
/// receives the complete list.
final class JoinAddresses: @unchecked Sendable {
  // Guarded by: the loop's thread.
  private let loop: EventLoop
  private let log: Log
  private let onChange: ([SocketAddress]) -> Void
  /// The latest addresses of each seed, in the order given to `init`. A seed's list is empty until its name resolves.
  private var resolved: [[SocketAddress]]
  private var tasks: [Task<Void, any Error>] = []

  init(_ authorities: [Authority], on loop: EventLoop, log: Log, onChange: @escaping ([SocketAddress]) -> Void) {
    self.loop = loop
    self.log = log
    self.onChange = onChange
    resolved = authorities.map { SocketAddress(ip: $0.host, port: $0.port).map { [$0] } ?? [] }
    for (index, authority) in authorities.enumerated() where resolved[index].isEmpty {
      tasks.append(loop.spawn { [weak self] in try await self?.keepResolving(authority, index) })
    }
  }

  /// Every address known so far, in the order of the seeds, without duplicates.
  var all: [SocketAddress] {
    var seen: Set<SocketAddress> = []
    return resolved.joined().filter { seen.insert($0).inserted }
  }

  func stop() {
    for task in tasks { task.cancel() }
    tasks = []
  }

  private func keepResolving(_ authority: Authority, _ index: Int) async throws {
    var lastWarning: Instant?
    while true {
      do throws(LoopError) {
        let addresses = try await Resolver.resolve(host: authority.host, port: authority.port, on: loop)
        if addresses != resolved[index] {
          resolved[index] = addresses
          onChange(all)
        }
      } catch {
        if lastWarning.map({ loop.now - $0 >= GossipLimits.warningInterval }) ?? true {
          lastWarning = loop.now
          log.warning(
            "join_unreachable",
            ["join": "\(authority)", "cause": "\(error)", "way_out": "check the name; this member keeps retrying"])
        }
      }
      try await loop.sleep(
        for: resolved[index].isEmpty ? GossipLimits.resolveRetryInterval : GossipLimits.resolveRefreshInterval)
    }
  }
}
