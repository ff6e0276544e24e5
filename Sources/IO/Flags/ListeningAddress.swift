import Clockwork
package import HTTP
package import Loop

/// Resolves and binds the listen address that a flag gives as `HOST:PORT`.
package enum ListeningAddress {
  /// Returns the address to bind, which is normally the first address that the host resolves to.
  ///
  /// /etc/hosts may unexpectedly map the host to a loopback address, which other machines cannot connect to. If the
  /// host is this machine's own name and `isSecured` is true, the wildcard address is returned instead. In every other
  /// such case, the loopback address is returned and a warning is logged.
  ///
  /// - Parameters:
  ///   - flag: the flag that gave the address, such as `--http`, for error messages and logs.
  ///   - isSecured: whether this process requires TLS and credentials from its peers. Without that protection, it must
  ///     not be exposed on more interfaces than the flag specified.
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
    guard LoopbackName.isUnexpectedLoopback(authority.host, first) else { return first }
    let cause = "\(authority.host) resolves to the loopback address \(first.ip) here; see /etc/hosts"
    guard isSecured, LoopbackName.isOwnHostName(authority.host, addresses) else {
      log.warning(
        "listening_on_loopback",
        [
          "flag": flag, "cause": cause, "effect": "other hosts cannot connect to this member",
          "way_out": "pass this machine's network address to \(flag)",
        ])
      return first
    }
    // Bind the wildcard rather than this machine's network address. Local clients resolve the name to loopback, so they
    // must be able to connect there too.
    let wildcard = SocketAddress(ip: addresses.allSatisfy(\.isIPv6) ? "::" : "0.0.0.0", port: authority.port)!
    log.info("listening_on_all_interfaces", ["flag": flag, "cause": cause])
    return wildcard
  }

  /// The maximum time to wait for an outgoing connection to release the port.
  private static let bindTimeout = Duration.seconds(300)
  /// The maximum time to wait for a listener to release the port. A member that has left the cluster keeps its ports
  /// for a few more seconds.
  private static let listenerTimeout = Duration.seconds(10)
  private static let retryInterval = Duration.milliseconds(200)

  /// Calls the `bind` closure with `address`, and returns its result.
  ///
  /// If the port is in Linux's ephemeral port range, an outgoing connection may be using it as its source port. In that
  /// case, this function retries for up to `bindTimeout`. If another socket is listening on the port, it retries for
  /// `listenerTimeout`.
  ///
  /// - Parameter includingUDP: whether the port is also needed for UDP.
  package static func bind<Bound>(
    _ address: SocketAddress, flag: String, includingUDP: Bool = false, on loop: EventLoop, log: Log,
    _ bind: (SocketAddress) throws(LoopError) -> Bound
  ) async throws(StartError) -> Bound {
    let authority = Authority(host: address.ip, port: address.port)
    let start = loop.now
    var loggedHolder: PortHolder?
    while true {
      let failure: LoopError
      do throws(LoopError) { return try bind(address) } catch { failure = error }
      guard failure.code == .addressInUse, authority.port != 0,
        case let holder = await holder(of: authority.port, includingUDP, on: loop),
        loop.now - start < (holder == .listener ? listenerTimeout : bindTimeout)
      else { throw StartError(flag: flag, authority: authority, because: failure) }
      if exchange(&loggedHolder, with: holder) != holder { logWait(for: holder, of: authority, flag: flag, log) }
      // The sleep throws if the task is canceled because the process is shutting down.
      guard (try? await loop.sleep(for: retryInterval)) != nil else {
        throw StartError(flag: flag, authority: authority, because: failure)
      }
    }
  }

  private enum PortHolder { case listener, outgoingConnection }

  /// Call this after binding failed with "address in use". With no listener, the port is assumed to be the source port
  /// of an outgoing connection.
  private static func holder(of port: UInt16, _ includingUDP: Bool, on loop: EventLoop) async -> PortHolder {
    let hasListener = try? await BlockingCall.run("port-use", on: loop) {
      PortUsage.hasListener(port, includingUDP: includingUDP)
    }
    return hasListener == false ? .outgoingConnection : .listener
  }

  private static func logWait(for holder: PortHolder, of authority: Authority, flag: String, _ log: Log) {
    switch holder {
    case .listener:
      log.warning(
        "port_in_use",
        [
          "flag": flag, "address": "\(authority)", "cause": "another process listens on the port",
          "effect": "startup retries for \(Int(listenerTimeout.inSeconds)) s, in case that process is exiting",
        ])
    case .outgoingConnection:
      log.warning(
        "port_taken",
        [
          "flag": flag, "address": "\(authority)", "cause": "an outgoing connection of this machine has the port",
          "effect": "startup waits until it is closed",
          "way_out": PortUsage.reservationCommand(of: [Int(authority.port)], keeping: PortUsage.reservedPorts)
            + " keeps such connections away",
        ])
    }
  }
}
