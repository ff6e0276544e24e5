import Clockwork
import Loop

/// An `HTTPClient`'s state for one host and port: cached addresses, connection slots (the per-host limit on concurrent
/// requests), connection pools and observed server behavior. The client caches its origins in an `OriginTable`.
///
/// Guarded by: the client's event loop.
final class Origin {
  let host: String
  let port: UInt16
  /// The origin as `host:port`, with an IPv6 address in brackets.
  let name: String
  let slots: ConnectionSlots.Host
  @exclusivity(unchecked) var addresses: AddressCache
  @exclusivity(unchecked) var keepAlive = KeepAliveHistory()
  /// Whether the server has refused HTTP/1.1 in a TLS handshake. If so, requests to it must go through libcurl, since
  /// the built-in engine (the client's own HTTP implementation) does not support HTTP/2.
  @exclusivity(unchecked) var requiresHTTP2 = false
  /// The keys of this origin's entries in the `OriginTable`'s cache of endpoints by URL prefix. The table removes those
  /// entries when it evicts the origin.
  var prefixes: [String] = []
  /// The value of `addresses.generation` (a counter of address changes) when the addresses were last loaded into
  /// libcurl's DNS cache.
  var curlGeneration = 0

  /// The primary connection pool. Nearly every origin has only one pool, so storing it outside `otherPools` saves a
  /// dictionary lookup. While it is empty, a pool with a different key may replace it.
  @exclusivity(unchecked) private var mainPool: HTTP1ConnectionPool?
  /// The pools whose TLS settings or proxy differ from those of `mainPool`.
  private var otherPools: [PoolKey: HTTP1ConnectionPool] = [:]
  private var curlOnlyEncodingUntil = Instant.zero
  /// The number of hops that use this origin. A hop is one request in progress; each redirect is a new hop.
  private var activeHops = 0
  /// Whether a request has started using this origin since the last `sweep()`: the reference bit of the CLOCK eviction
  /// algorithm.
  private var wasUsed = false

  init(_ parts: URLParts, name: String) {
    host = parts.host
    port = parts.port
    self.name = name
    slots = ConnectionSlots.Host(name: name)
    addresses = parts.isLiteral ? AddressCache(literal: parts.literalAddresses) : AddressCache()
  }

  /// Returns whether the server recently sent a content coding that was not requested and that only libcurl can decode.
  func usesCurlOnlyEncoding(at now: Instant) -> Bool { now < curlOnlyEncodingUntil }
  func recordCurlOnlyEncoding(at now: Instant) { curlOnlyEncodingUntil = now + ClientLimits.unsupportedEncodingTTL }

  // MARK: Pools

  func pool(for key: PoolKey, in engine: HTTP1Engine) -> HTTP1ConnectionPool {
    if let mainPool, mainPool.key == key { return mainPool }
    if let pool = otherPools[key] { return pool }
    let pool = HTTP1ConnectionPool(key, at: self, in: engine)
    if mainPool?.isEmpty ?? true { mainPool = pool } else { otherPools[key] = pool }
    return pool
  }

  /// Removes a pool that has become empty. The main pool is kept, to preserve its TLS session tickets.
  func poolDidEmpty(_ pool: HTTP1ConnectionPool) {
    guard pool !== mainPool else { return }
    // Removal is deferred, because the pool may be about to dial a connection, in which case it must stay.
    pool.engine.loop.schedule(after: .zero) { [self] in
      if pool.isEmpty, otherPools[pool.key] === pool { otherPools[pool.key] = nil }
    }
  }

  /// Closes the origin's idle connections, and cancels the dials that no request is waiting for. Call it only when no
  /// request is using the origin.
  func close() {
    mainPool.take()?.close()
    for pool in exchange(&otherPools, with: [:]).values { pool.close() }
  }

  // MARK: Eviction

  /// Protects the origin from eviction from the `OriginTable` until `release()` is called.
  func retain() {
    activeHops += 1
    wasUsed = true
  }
  func release() { activeHops -= 1 }

  /// Clears `wasUsed`, and returns whether the origin can be evicted: no request is using it now, and none has started
  /// using it since the previous call.
  func sweep() -> Bool { !exchange(&wasUsed, with: false) && activeHops == 0 }
}
