import Clockwork
package import HTTP
package import Loop

/// A flag's `HOST:PORT` as an address to bind.
package enum ListeningAddress {
  /// The first address of the host, or all interfaces if a secured member's own host name resolves to loopback.
  ///
  /// - Parameters:
  ///   - flag: which flag gave it, for the complaint: `--http`.
  ///   - isSecured: without authentication, nothing is exposed that the flag did not name.
  package static func resolve(
    _ authority: Authority, flag: String, isSecured: Bool, on loop: EventLoop, log: Log
  ) async throws(StartError) -> SocketAddress {
    let addresses: [SocketAddress]
    do throws(LoopError) {
      addresses = try await Resolver.resolve(host: authority.host, port: authority.port, on: loop)
      guard !addresses.isEmpty else { throw LoopError(.unresolved, "resolve \(authority.host): no address") }
    } catch {
      throw StartError(flag: flag, authority: authority, because: error)
    }
    let first = addresses[0]
    guard LoopbackName.isUnexpected(authority.host, first) else { return first }
    let cause = "\(authority.host) resolves to the loopback address \(first.ip) here; see /etc/hosts"
    guard isSecured, LoopbackName.isOwn(authority.host, addresses) else {
      log.warning(
        "listening_on_loopback",
        [
          "flag": flag, "cause": cause, "effect": "other hosts cannot connect to this member",
          "way_out": "pass this machine's network address to \(flag)",
        ])
      return first
    }
    // Not just the network address: clients on this machine resolve the name to loopback, too.
    let wildcard = SocketAddress(ip: addresses.allSatisfy(\.isIPv6) ? "::" : "0.0.0.0", port: authority.port)!
    log.info("listening_on_all_interfaces", ["flag": flag, "cause": cause])
    return wildcard
  }

  /// For so long an outgoing connection is waited for.
  private static let patience = Duration.seconds(300)
  private static let pause = Duration.milliseconds(200)

  /// Binds the address with `bind`. Linux takes the ports of outgoing connections from a range in which ours may lie:
  /// where one has just taken it, that one's end is waited for. Where somebody listens there, waiting would be in vain.
  ///
  /// - Parameter datagrams: the port is wanted for them, too.
  package static func bind<Bound>(
    _ authority: Authority, flag: String, datagrams: Bool = false, on loop: EventLoop, log: Log,
    _ bind: () throws(LoopError) -> Bound
  ) async throws(StartError) -> Bound {
    let deadline = loop.now + patience
    var isTold = false
    while true {
      let failure: LoopError
      do throws(LoopError) { return try bind() } catch { failure = error }
      guard failure.code == .addressInUse, authority.port != 0, loop.now < deadline,
        await isTakenInPassing(authority.port, datagrams, on: loop)
      else { throw StartError(flag: flag, authority: authority, because: failure) }
      if !isTold {
        log.warning(
          "port_taken",
          [
            "flag": flag, "address": "\(authority)", "cause": "an outgoing connection of this machine has the port",
            "effect": "startup waits until it is closed",
            "way_out": PortUse.reservation(of: [Int(authority.port)], beside: PortUse.reserved)
              + " keeps such connections away",
          ])
        isTold = true
      }
      // The process is told to end.
      guard (try? await loop.sleep(for: pause)) != nil else {
        throw StartError(flag: flag, authority: authority, because: failure)
      }
    }
  }

  private static func isTakenInPassing(_ port: UInt16, _ datagrams: Bool, on loop: EventLoop) async -> Bool {
    let hasListener = try? await BlockingCall.run("port-use", on: loop) {
      PortUse.hasListener(port, datagrams: datagrams)
    }
    return hasListener == false
  }
}
