import Clockwork
import Loop

/// A DNS lookup that fills the `AddressCache` of an origin (the HTTP client's state for one host and port), so that
/// requests can connect to it. The event loop's resolver coalesces concurrent lookups of the same name.
///
/// Guarded by: the client's event loop.
final class HostLookup {
  private let origin: Origin
  /// The fairness group of the lookup. The resolver serves groups round-robin, so that slow lookups in one group do not
  /// delay the other groups.
  private let group: UInt64
  private let client: HTTPClient
  /// The time until which a lookup that fails for lack of file descriptors is retried.
  private let deadline: Instant
  private let completion: (_ failure: String?) -> Void
  private var lookup: Resolver.Lookup?
  private var retryTimer: LoopTimer?

  /// Returns whether the origin's cached addresses can be used immediately. As a side effect, starts a background
  /// lookup if they are usable but due for a refresh.
  static func canUseCachedAddresses(for origin: Origin, group: Int, in client: HTTPClient) -> Bool {
    let status = origin.addresses.checkStatus(at: client.loop.now)
    if status == .needsRefresh {
      _ = HostLookup(origin, group: group, in: client) { [loop = client.loop] failure in
        if failure != nil { origin.addresses.refreshDidFail(at: loop.now) }
      }
    }
    return status != .missing
  }

  /// Starts the lookup.
  ///
  /// - Parameter completion: called once, after this initializer returns, unless the lookup is canceled. Its argument
  ///   is the error message, or nil on success.
  init(_ origin: Origin, group: Int, in client: HTTPClient, completion: @escaping (_ failure: String?) -> Void) {
    self.origin = origin
    self.client = client
    self.completion = completion
    self.group = UInt64(truncatingIfNeeded: group)
    deadline = client.loop.now + ClientLimits.lookupDescriptorWait
    start()
  }

  func cancel() {
    lookup.take()?.cancel()
    retryTimer.take()?.cancel()
  }

  private func start() {
    lookup = client.loop.resolver.lookUp(origin.host, group: group) { [self] result in
      switch result {
      case .success(let lookup):
        origin.addresses.store(lookup.addresses(port: origin.port), ttl: lookup.ttl, at: client.loop.now)
        completion(nil)
      case .failure(let error) where error.code == .exhausted && client.loop.now < deadline:
        client.http1.reclaimSockets()
        retryTimer = client.loop.schedule(after: ClientLimits.socketRetryDelay) { self.start() }
      case .failure(let error): completion(error.context)
      }
    }
  }
}
