import Clockwork
import Loop

/// A host and port, with what one client knows about it and holds for it.
///
/// Guarded by: the loop of its client.
final class Origin {
  let host: String
  let port: UInt16
  /// `host:port`, with IPv6 in brackets.
  let name: String
  let slots: ConnectionSlots.Host
  @exclusivity(unchecked) var addresses: AddressCache
  @exclusivity(unchecked) var keepAlive = KeepAliveHistory()
  @exclusivity(unchecked) var speaksOnlyHTTP2 = false
  /// The keys of its endpoints in the `OriginTable`.
  var prefixes: [String] = []
  /// The generation of `addresses` that libcurl's DNS cache has.
  var curlGeneration = 0

  /// Nearly all origins have one pool; the others are for further certificates and proxies.
  @exclusivity(unchecked) private var mainPool: HostPool?
  private var otherPools: [PoolKey: HostPool] = [:]
  private var foreignEncodingUntil = Instant.zero
  private var hops = 0
  private var wasUsed = false

  init(_ parts: URLParts, name: String) {
    (host, port, self.name) = (parts.host, parts.port, name)
    slots = ConnectionSlots.Host(name: name)
    addresses = parts.isLiteral ? AddressCache(literal: parts.literalAddresses) : AddressCache()
  }

  /// Whether it recently sent, unasked, an encoding that only libcurl decodes.
  func usesForeignEncoding(at now: Instant) -> Bool { now < foreignEncodingUntil }
  func recordForeignEncoding(at now: Instant) { foreignEncodingUntil = now + ClientLimits.foreignEncodingTTL }

  // MARK: Pools

  func pool(for key: PoolKey, in engine: HTTP1Engine) -> HostPool {
    if let mainPool, mainPool.key == key { return mainPool }
    if let pool = otherPools[key] { return pool }
    let pool = HostPool(key, at: self, in: engine)
    if mainPool?.isEmpty ?? true { mainPool = pool } else { otherPools[key] = pool }
    return pool
  }

  /// The main pool stays, for the sake of its session tickets.
  func poolDidEmpty(_ pool: HostPool) {
    guard pool !== mainPool else { return }
    // In a later job, because the pool may be about to dial.
    pool.engine.loop.schedule(after: .zero) { [self] in
      if pool.isEmpty, otherPools[pool.key] === pool { otherPools[pool.key] = nil }
    }
  }

  /// Closes its idle connections and unclaimed dials. No hop may be using it.
  func close() {
    mainPool.take()?.close()
    for pool in exchange(&otherPools, with: [:]).values { pool.close() }
  }

  // MARK: Eviction

  func retain() { (hops, wasUsed) = (hops + 1, true) }
  func release() { hops -= 1 }

  /// Whether no hop has used it since the previous call.
  func sweep() -> Bool { !exchange(&wasUsed, with: false) && hops == 0 }
}
