import Clockwork
package import HTTP
package import Loop

/// A flag's `HOST:PORT` as an address to bind.
package enum ListeningAddress {
  /// The first address of the host.
  ///
  /// - Parameter flag: which flag gave it, for the complaint: `--http`.
  package static func resolve(
    _ authority: Authority, flag: String, on loop: EventLoop
  ) async throws(StartError) -> SocketAddress {
    do throws(LoopError) {
      let addresses = try await Resolver.resolve(host: authority.host, port: authority.port, on: loop)
      guard let first = addresses.first else { throw LoopError(.unresolved, "resolve \(authority.host): no address") }
      return first
    } catch {
      throw StartError(flag: flag, authority: authority, because: error)
    }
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
