internal import Digests
internal import Fetch

/// Identifies the secrets and the proxy with which requests are sent.
///
/// A server may send different bodies to different sources, so each cached response lists the sources that received or
/// confirmed it (see `SourceList`).
package struct CacheSource: Sendable {
  /// An opaque identifier for the values of the secrets; empty if there are no secrets.
  private let id: String
  /// Whether `id` also covers the proxy, which is the case if all tasks use the same proxy.
  private let includesProxy: Bool

  package init(id: String, includesProxy: Bool) {
    self.id = id
    self.includesProxy = includesProxy
  }

  /// Uses the source that an embedded (in-process) job has configured, which stays the same when secrets are rotated.
  /// On a cluster, derives the source from the secrets' values.
  init(_ context: TaskContext) {
    self =
      context.runner.stores.cacheSource
      ?? CacheSource(id: context.run.shared.batch?.secrets?.digest ?? "", includesProxy: false)
  }

  /// Returns the hash under which cache entries list this source for `request`.
  ///
  /// - Parameter usesSecrets: false if the response cannot depend on the secrets.
  func hash(of request: FetchRequest, usesSecrets: Bool) -> String {
    // If `id` covers the proxy, it is needed even for a request that uses no secrets.
    let shared = usesSecrets || includesProxy ? id : ""
    let proxy = includesProxy ? nil : request.proxy
    return String(Digest.identifier(shared, proxy ?? "").prefix(16))
  }
}
