import Flags
import Gossip
import HTTP
import Loop

/// The addresses that a member binds. They are resolved once, before anything starts, so that the addresses which
/// `Exposure` has judged are the ones that are bound.
struct MemberAddresses {
  let http: SocketAddress
  let gossip: SocketAddress

  subscript(port: MemberPort) -> SocketAddress { port == .http ? http : gossip }
}

extension MemberAddresses {
  init(resolving options: ClusterOptions, role: MemberRole, on loop: EventLoop, log: Log) async throws(StartError) {
    let source = role == .node ? try await Self.sourceAddress(towardSeedsOf: options, on: loop) : nil
    func resolve(_ port: MemberPort, _ given: Authority?) async throws(StartError) -> SocketAddress {
      var fallback = port.defaultAddress(for: role)
      if let source { fallback.host = source.ip }
      return try await ListeningAddress.resolve(
        given ?? fallback, flag: port.flag, isSecured: options.isSecured, on: loop, log: log)
    }
    http = try await resolve(.http, options.http)
    gossip = try await resolve(.gossip, options.gossip)
  }

  /// Returns the local address of the route to the first seed on another machine. Returns nil if the seeds are on this
  /// machine, or if no default address is needed.
  ///
  /// - Throws: if nothing shows where the node belongs. On loopback, it would join later, and nothing could reach it.
  private static func sourceAddress(
    towardSeedsOf options: ClusterOptions, on loop: EventLoop
  ) async throws(StartError) -> SocketAddress? {
    let seeds = options.membership.join
    guard !seeds.isEmpty, options.http == nil || options.gossip == nil else { return nil }
    var hasLocalSeed = false
    var failures: [String] = []
    for seed in seeds {
      do throws(LoopError) {
        for address in try await Resolver.resolve(host: seed.host, port: seed.port, on: loop) {
          if LocalAddresses.contain(address) {
            hasLocalSeed = true
          } else if let source = LocalAddresses.sourceAddress(toward: address) {
            return source
          } else {
            failures.append("there is no route to \(address.ip)")
          }
        }
      } catch { failures.append("\(error)") }
    }
    guard !hasLocalSeed, options.http == nil, options.gossip == nil else { return nil }
    throw StartError(
      "cannot choose an address from which to reach --join: \(failures.joined(separator: "; ")). Correct --join, or "
        + "pass --http and --gossip, with which the node starts and keeps trying")
  }
}
