import Clockwork
import Loop
import TLS

/// An HTTP client's cache of TLS contexts, one for each combination of trusted CAs and client certificate. Each context
/// is created on first use. `HTTP1Dial` (an attempt to establish one connection) gets the context for its handshake
/// here.
///
/// Guarded by: the client's event loop.
final class TLSContextCache: @unchecked Sendable {
  typealias Completion = (Result<TLSContext, TLSFailure>) -> Void

  private struct Entry {
    var context: TLSContext?
    var trustStore: TLSTrustStore?
    /// The time at which the CA file was last checked for changes.
    var checkedAt = Instant.zero
    var lastUsed = Instant.zero
    var isLoading = false
    var waiting: [Completion] = []
  }

  private let loop: EventLoop
  private var entries: [TLSClientSettings: Entry] = [:]
  /// The latest result of `cached(_:)`, kept because the next call is likely to have the same settings.
  private var latest: (settings: TLSClientSettings, context: TLSContext)?

  init(loop: EventLoop) { self.loop = loop }

  /// Returns the cached context for `settings`, or nil if it has not been created yet.
  func cached(_ settings: TLSClientSettings) -> TLSContext? {
    if let latest, latest.settings == settings { return latest.context }
    guard let context = entries[settings]?.context else { return nil }
    latest = (settings, context)
    return context
  }

  private static let noCACertificates = TLSFailure(
    .other,
    "this machine has no CA certificates to verify it with: install Debian's ca-certificates, or set "
      + "SSL_CERT_FILE or SSL_CERT_DIR")

  /// Gets the context for a new connection and calls `completion` once. A cached context is passed synchronously; if it
  /// is older than `caFileTTL`, its CA file is also rechecked in the background. A missing context is created
  /// asynchronously.
  func get(_ settings: TLSClientSettings, _ completion: @escaping Completion) {
    if entries[settings] == nil, entries.count >= ClientLimits.maxTLSContexts { evictLeastRecentlyUsed() }
    var entry = entries[settings] ?? Entry()
    entry.lastUsed = loop.now
    if entry.context == nil { entry.waiting.append(completion) }
    let isStale = entry.context == nil || loop.now - entry.checkedAt >= ClientLimits.caFileTTL
    let shouldLoad = isStale && !entry.isLoading
    entry.isLoading = entry.isLoading || shouldLoad
    entries[settings] = entry
    if shouldLoad { load(settings) }
    if let context = entry.context { completion(.success(context)) }
  }

  private func load(_ settings: TLSClientSettings) {
    switch settings.trustRoots {
    case .noVerification: make(settings, trusting: nil)
    case .unavailable:
      // The failure is reported asynchronously, because `HTTP1Dial.start`, which calls `get`, must return before its
      // dial fails.
      loop.execute { [self] in finish(settings, .failure(Self.noCACertificates), nil) }
    case .file(let path):
      CAFileCache.read(path, on: loop) { [self] result in
        switch result {
        case .success(let trustStore): make(settings, trusting: trustStore)
        case .failure(let failure): finish(settings, .failure(failure), nil)
        }
      }
    case .text(let text):
      createOffLoop(settings) { () throws(TLSFailure) in
        let trustStore = try TLSTrustStore(pem: text)
        return (try Self.context(settings, trustStore), trustStore)
      }
    }
  }

  /// Creates the context for `settings` and completes the load. If the cached context already uses `trustStore`,
  /// completes the load with that context instead.
  private func make(_ settings: TLSClientSettings, trusting trustStore: TLSTrustStore?) {
    if let entry = entries[settings], entry.context != nil, entry.trustStore === trustStore {
      return finish(settings, .success(entry.context!), trustStore)
    }
    createOffLoop(settings) { () throws(TLSFailure) in (try Self.context(settings, trustStore), trustStore) }
  }

  /// Creates a context off the event loop, because the time to parse PEM certificates and keys grows with their size.
  private func createOffLoop(
    _ settings: TLSClientSettings, _ make: @escaping @Sendable () throws(TLSFailure) -> (TLSContext, TLSTrustStore?)
  ) {
    loop.spawn { [self] in
      let result: Result<(TLSContext, TLSTrustStore?), TLSFailure>
      do throws(LoopError) {
        result = try await BlockingCall.run("tls-context", on: loop) {
          do throws(TLSFailure) { return .success(try make()) } catch { return .failure(error) }
        }
      } catch { result = .failure(TLSFailure(.other, "TLS cannot be set up: \(error)")) }
      switch result {
      case .success(let (context, trustStore)): finish(settings, .success(context), trustStore)
      case .failure(let failure): finish(settings, .failure(failure), nil)
      }
    }
  }

  private static func context(
    _ settings: TLSClientSettings, _ trustStore: TLSTrustStore?
  ) throws(TLSFailure) -> TLSContext {
    let identity = try settings.certificate.map { text throws(TLSFailure) in try TLSIdentity(pem: text) }
    return try TLSContext.client(trusting: trustStore, as: identity)
  }

  private func finish(
    _ settings: TLSClientSettings, _ result: Result<TLSContext, TLSFailure>, _ trustStore: TLSTrustStore?
  ) {
    guard var entry = entries[settings] else { return }
    let waiting = entry.waiting
    entry.waiting = []
    entry.isLoading = false
    entry.checkedAt = loop.now
    if case .success(let context) = result {
      entry.context = context
      entry.trustStore = trustStore
      latest = nil
    }
    // If a reload fails, the previous context stays in use. If the first load fails, the next request tries again.
    entries[settings] = entry.context == nil ? nil : entry
    for completion in waiting { completion(result) }
  }

  /// Evicts the least recently used half of the entries that are not being loaded, so that the cache stays bounded even
  /// if every request has its own client certificate.
  private func evictLeastRecentlyUsed() {
    let idle = entries.filter { !$0.value.isLoading }.sorted { $0.value.lastUsed < $1.value.lastUsed }
    for (settings, _) in idle.prefix((idle.count + 1) / 2) { entries[settings] = nil }
    latest = nil
  }
}
