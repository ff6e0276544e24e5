import Clockwork
import Loop
import TLS

/// A client's cache of TLS contexts, one for each combination of trusted CAs and client certificate. Each context is
/// created on first use.
///
/// Guarded by: the client's event loop.
final class ClientContexts: @unchecked Sendable {
  typealias Made = (Result<TLSContext, TLSFailure>) -> Void

  private struct Entry {
    var context: TLSContext?
    var authorities: TLSTrustStore?
    /// The time at which the CA file was last checked for changes.
    var lookedAt = Instant.zero
    var lastUsed = Instant.zero
    var isLooking = false
    var waiting: [Made] = []
  }

  private let loop: EventLoop
  private var entries: [TLSDemand: Entry] = [:]
  /// The result of the latest lookup, which the next lookup is likely to repeat.
  private var latest: (demand: TLSDemand, context: TLSContext)?

  init(loop: EventLoop) { self.loop = loop }

  /// Returns the cached context for `demand`, or nil if it has not been created yet.
  func known(_ demand: TLSDemand) -> TLSContext? {
    if let latest, latest.demand == demand { return latest.context }
    guard let context = entries[demand]?.context else { return nil }
    latest = (demand, context)
    return context
  }

  private static let noAuthorities = TLSFailure(
    .other,
    "this machine has no CA certificates to verify it with: install Debian's ca-certificates, or set "
      + "SSL_CERT_FILE or SSL_CERT_DIR")

  /// Gets the context for a new connection, creating it or rechecking its CA file as needed. Calls `made` once,
  /// synchronously if the context is cached.
  func get(_ demand: TLSDemand, _ made: @escaping Made) {
    if entries[demand] == nil, entries.count >= ClientLimits.tlsContexts { forgetSome() }
    var entry = entries[demand] ?? Entry()
    entry.lastUsed = loop.now
    if entry.context == nil { entry.waiting.append(made) }
    let isStale = entry.context == nil || loop.now - entry.lookedAt >= ClientLimits.authoritiesFresh
    let looks = isStale && !entry.isLooking
    entry.isLooking = entry.isLooking || looks
    entries[demand] = entry
    if looks { look(demand) }
    if let context = entry.context { made(.success(context)) }
  }

  private func look(_ demand: TLSDemand) {
    switch demand.believed {
    case .anybody: make(demand, believing: nil)
    case .nobody:
      // The failure is reported asynchronously, because the caller is still initializing.
      loop.execute { [self] in finish(demand, .failure(Self.noAuthorities), nil) }
    case .file(let path):
      AuthorityFiles.read(path, on: loop) { [self] result in
        switch result {
        case .success(let authorities): make(demand, believing: authorities)
        case .failure(let failure): finish(demand, .failure(failure), nil)
        }
      }
    case .text(let text):
      offLoop(demand) { () throws(TLSFailure) in
        let authorities = try TLSTrustStore(pem: text)
        return (try Self.context(demand, authorities), authorities)
      }
    }
  }

  private func make(_ demand: TLSDemand, believing authorities: TLSTrustStore?) {
    if let entry = entries[demand], entry.context != nil, entry.authorities === authorities {
      return finish(demand, .success(entry.context!), authorities)
    }
    offLoop(demand) { () throws(TLSFailure) in (try Self.context(demand, authorities), authorities) }
  }

  /// Creates a context off the event loop, because the time to parse PEM certificates and keys grows with their size.
  private func offLoop(
    _ demand: TLSDemand, _ make: @escaping @Sendable () throws(TLSFailure) -> (TLSContext, TLSTrustStore?)
  ) {
    loop.spawn { [self] in
      let result: Result<(TLSContext, TLSTrustStore?), TLSFailure>
      do throws(LoopError) {
        result = try await BlockingCall.run("tls-context", on: loop) {
          do throws(TLSFailure) { return .success(try make()) } catch { return .failure(error) }
        }
      } catch { result = .failure(TLSFailure(.other, "TLS cannot be set up: \(error)")) }
      switch result {
      case .success(let (context, authorities)): finish(demand, .success(context), authorities)
      case .failure(let failure): finish(demand, .failure(failure), nil)
      }
    }
  }

  private static func context(
    _ demand: TLSDemand, _ authorities: TLSTrustStore?
  ) throws(TLSFailure) -> TLSContext {
    let identity = try demand.certificate.map { text throws(TLSFailure) in try TLSIdentity(pem: text) }
    return try TLSContext.client(trusting: authorities, as: identity)
  }

  private func finish(_ demand: TLSDemand, _ result: Result<TLSContext, TLSFailure>, _ authorities: TLSTrustStore?) {
    guard var entry = entries[demand] else { return }
    let waiting = entry.waiting
    (entry.waiting, entry.isLooking, entry.lookedAt) = ([], false, loop.now)
    if case .success(let context) = result {
      (entry.context, entry.authorities) = (context, authorities)
      latest = nil
    }
    // If a reload fails, the previous context stays in use. If the first load fails, the next request tries again.
    entries[demand] = entry.context == nil ? nil : entry
    for made in waiting { made(result) }
  }

  /// Evicts the least recently used half of the entries that are not being loaded, so that the cache stays bounded even
  /// if every task has its own client certificate.
  private func forgetSome() {
    let idle = entries.filter { !$0.value.isLooking }.sorted { $0.value.lastUsed < $1.value.lastUsed }
    for (demand, _) in idle.prefix((idle.count + 1) / 2) { entries[demand] = nil }
    latest = nil
  }
}
