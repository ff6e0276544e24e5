import Flags
import Gossip
import HTTP
import Loop

/// The addresses that a member binds. They are resolved once, before anything starts, so that the addresses which
/// `Exposure` has judged are the ones that are bound.
struct MemberAddresses {
  let http: SocketAddress
  let gossip: SocketAddress
  /// See `MembershipOptions.ownHost`.
  var ownHost: String?

  subscript(port: MemberPort) -> SocketAddress { port == .http ? http : gossip }
}

extension MemberAddresses {
  /// Where a member listens if a port lacks its flag.
  private enum DefaultHost {
    case loopback
    /// The local address of the route to a seed on another machine.
    case source(SocketAddress)
    /// All interfaces. The seed is on this machine, but is named as other machines know it, so they may have members.
    case wildcard(isIPv6: Bool, seed: String)

    var ip: String? {
      switch self {
      case .loopback: nil
      case .source(let address): address.ip
      case .wildcard(let isIPv6, _): isIPv6 ? "::" : "0.0.0.0"
      }
    }
  }

  init(resolving options: ClusterOptions, role: MemberRole, on loop: EventLoop, log: Log) async throws(StartError) {
    let defaultHost = role == .node ? try await Self.defaultHost(ofNode: options, on: loop) : .loopback
    func resolve(_ port: MemberPort, _ given: Authority?) async throws(StartError) -> SocketAddress {
      var fallback = port.defaultAddress(for: role)
      fallback.host = defaultHost.ip ?? fallback.host
      return try await ListeningAddress.resolve(
        given ?? fallback, flag: port.flag, isSecured: options.isSecured, on: loop, log: log)
    }
    http = try await resolve(.http, options.http)
    gossip = try await resolve(.gossip, options.gossip)
    if let given = options.gossip {
      ownHost = given.hostIsIPAddress ? nil : given.host
    } else if case .wildcard(_, let seed) = defaultHost {
      ownHost = seed
    }
  }

  /// - Throws: if no seed shows where the node belongs. On loopback, it would join later, and nothing could reach it.
  private static func defaultHost(
    ofNode options: ClusterOptions, on loop: EventLoop
  ) async throws(StartError) -> DefaultHost {
    let seeds = options.membership.join
    guard !seeds.isEmpty, options.http == nil || options.gossip == nil else { return .loopback }
    var local: DefaultHost?
    var failures: [String] = []
    for seed in seeds {
      let addresses: [SocketAddress]
      do throws(LoopError) { addresses = try await Resolver.resolve(host: seed.host, port: seed.port, on: loop) } catch
      {
        failures.append("\(error)")
        continue
      }
      let remote = addresses.filter { !LocalAddresses.contain($0) }
      if let source = remote.compactMap(LocalAddresses.sourceAddress(toward:)).first { return .source(source) }
      guard let own = addresses.first(where: LocalAddresses.contain) else {
        failures.append("there is no route to \(seed.host)")
        continue
      }
      // As for a coordinator's own name, only credentials widen the address.
      let isKnownToOthers = !own.isLoopback && !own.isUnspecified || LoopbackName.isOwnHostName(seed.host, addresses)
      local = options.isSecured && isKnownToOthers ? .wildcard(isIPv6: own.isIPv6, seed: seed.host) : local ?? .loopback
    }
    if let local { return local }
    guard options.http == nil, options.gossip == nil else { return .loopback }
    throw StartError(
      "cannot choose an address from which to reach --join: \(failures.joined(separator: "; ")). Correct --join, or "
        + "pass --http and --gossip, with which the node starts and keeps trying")
  }
}
