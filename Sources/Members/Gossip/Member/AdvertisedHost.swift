import Clockwork
import Flags
import HTTP
import Loop

/// Chooses a member's advertise addresses: the gossip and HTTP addresses that it publishes for other members to use. A
/// seed is an existing cluster member to join through (`--join`).
struct AdvertisedHost {
  /// The timeout for optional DNS lookups, such as resolving a seed to learn which local address routes to it. Startup
  /// continues if such a lookup fails.
  private static let hintTimeout = Duration.seconds(2)

  private let options: MembershipOptions
  /// The host given to `--advertise`; nil without that flag. Also nil if the host is this machine's own name and
  /// resolves to loopback while gossip listens on a non-loopback address.
  private let host: String?
  /// The addresses that `host` resolves to. If `host` is nil, the addresses of this machine that are suitable to
  /// advertise, best first; may be empty.
  private let candidates: [SocketAddress]

  /// Resolves the host names that the choice depends on. Call it before the gossip port is bound: DNS may take seconds,
  /// and nothing would handle incoming packets meanwhile.
  ///
  /// - Parameter listening: the address that gossip is about to bind.
  init(_ options: MembershipOptions, listening: SocketAddress, on loop: EventLoop, log: Log) async throws(StartError) {
    self.options = options
    if let http = options.advertisedHTTP, !http.hostIsIPAddress {
      let addresses = try? await Resolver.resolve(host: http.host, port: 0, on: loop, timeout: Self.hintTimeout)
      Self.warnIfLoopback(http.host, addresses ?? [], flag: "--advertise-http", listening, log)
    }
    guard let advertise = options.advertise else {
      host = nil
      if listening.isUnspecified, let name = options.ownHost {
        candidates = await Self.addresses(forOwnName: name, options, on: loop)
      } else {
        candidates =
          listening.isUnspecified
          ? await Self.privateSourceAddresses(to: options.join, inFamilyOf: listening, on: loop) : []
      }
      return
    }
    let resolved: [SocketAddress]
    do throws(LoopError) {
      resolved = try await Resolver.resolve(host: advertise, port: 0, on: loop)
    } catch {
      throw StartError("flag --advertise: \(error); give a name that resolves here, or an address", exitStatus: 2)
    }
    if !listening.isLoopback, LoopbackName.isOwnHostName(advertise, resolved) {
      host = nil
      candidates = await Self.addresses(forOwnName: advertise, options, on: loop)
    } else {
      host = advertise
      candidates = resolved
    }
    // Do not warn if this machine's own name resolved to loopback but a network address was found to replace it.
    if host != nil || candidates.isEmpty {
      Self.warnIfLoopback(advertise, resolved, flag: "--advertise", listening, log)
    }
  }

  /// Warns if the host name given to `flag` resolves to loopback. A name like `localhost` is exempt if gossip listens
  /// on loopback too, since the member is then meant to be local. An IP literal is always exempt.
  private static func warnIfLoopback(
    _ name: String, _ addresses: [SocketAddress], flag: String, _ listening: SocketAddress, _ log: Log
  ) {
    guard let first = addresses.first, first.isLoopback, SocketAddress(ip: name, port: 0) == nil,
      !listening.isLoopback || LoopbackName.isUnexpectedLoopback(name, first)
    else { return }
    log.warning(
      "advertising_loopback",
      [
        "flag": flag, "cause": "\(name) resolves to the loopback address \(first.ip) here; see /etc/hosts",
        "effect": "members on other hosts may connect to themselves instead of this one",
        "way_out": "pass this machine's network address to \(flag)",
      ])
  }

  /// Returns the gossip address to advertise. Its IP address is that of `host`, if set. Without `host`, it is that of
  /// `bound`, or one of this machine's addresses if `bound` is a wildcard.
  ///
  /// - Throws: if `host` has no address in the family (IPv4 or IPv6) of `bound`.
  func gossip(bound: SocketAddress) throws(StartError) -> SocketAddress {
    let port = options.advertisedPort ?? bound.port
    let sameFamily = candidates.first { $0.isIPv6 == bound.isIPv6 }
    guard let host else {
      return
        (bound.isUnspecified ? sameFamily ?? InterfaceChoice.best(of: LocalAddresses.all, isIPv6: bound.isIPv6) : bound)
        .with(port: port)
    }
    guard let sameFamily else {
      let family = bound.isIPv6 ? "IPv6" : "IPv4"
      throw StartError(
        "flag --advertise: \(host) has no \(family) address, but gossip is bound to \(bound)", exitStatus: 2)
    }
    return sameFamily.with(port: port)
  }

  /// Returns the HTTP address to advertise. `--advertise-http` takes precedence. Without that flag, an API that is
  /// bound to loopback is advertised at its loopback address, since it cannot be reached at any other.
  func http(bound: SocketAddress, gossip: SocketAddress) -> Authority {
    if let given = options.advertisedHTTP {
      return Authority(host: given.host, port: given.port == 0 ? bound.port : given.port)
    }
    if bound.isLoopback { return Authority(host: bound.ip, port: bound.port) }
    return Authority(host: host ?? (bound.isUnspecified ? gossip.ip : bound.ip), port: bound.port)
  }

  /// Returns routable addresses to advertise in place of this machine's host name `name`, which resolves to loopback.
  /// In order of preference, they are the other addresses of `name`, the local source addresses of the routes to the
  /// seed members, and the source addresses of the default route. Routes are consulted instead of the interface list,
  /// because the first private address in that list might belong to a container bridge.
  private static func addresses(
    forOwnName name: String, _ options: MembershipOptions, on loop: EventLoop
  ) async -> [SocketAddress] {
    var found = (try? await Resolver.resolve(host: name, port: 0, on: loop, timeout: hintTimeout)) ?? []
    for seed in options.join where !found.contains(where: \.isRoutable) {
      let peers = try? await Resolver.resolve(host: seed.host, port: seed.port, on: loop, timeout: hintTimeout)
      found += (peers ?? []).compactMap(LocalAddresses.sourceAddress(toward:))
    }
    return (found + LocalAddresses.ofDefaultRoute).filter(\.isRoutable)
  }

  /// Returns the local source addresses of the routes to a seed member, for the first seed that has a suitable one. A
  /// source address is suitable if it is in the family of `listening`, is private or in the shared address space (RFC
  /// 6598), and is not on a container bridge that `InterfaceChoice` avoids. Empty if no seed has one.
  private static func privateSourceAddresses(
    to seeds: [Authority], inFamilyOf listening: SocketAddress, on loop: EventLoop
  ) async -> [SocketAddress] {
    // All lookups share one deadline, so that a long list of seeds cannot delay startup when DNS is down.
    let deadline = loop.now + hintTimeout
    for seed in seeds where seed.hostIsIPAddress || loop.now < deadline {
      let timeout = max(deadline - loop.now, .milliseconds(1))
      let peers = try? await Resolver.resolve(host: seed.host, port: seed.port, on: loop, timeout: timeout)
      let sources = (peers ?? []).compactMap(LocalAddresses.sourceAddress(toward:))
      let found = sources.filter { $0.isIPv6 == listening.isIPv6 && ($0.isPrivate || $0.isInSharedAddressSpace) }
        .filter { !InterfaceChoice.isAvoidableBridgeAddress($0, among: LocalAddresses.all) }
      if !found.isEmpty { return found }
    }
    return []
  }
}
