internal import Digests
internal import Fetch

/// The secrets and the proxy with which requests are sent. See `SourceList`.
package struct CacheSource: Sendable {
  /// Stands for the values of the secrets; empty if there are none.
  private let id: String
  /// Whether `id` stands for the proxy too, because all tasks have the same.
  private let includesProxy: Bool

  package init(id: String, includesProxy: Bool) {
    self.id = id
    self.includesProxy = includesProxy
  }

  /// An embedded job keeps its source across a rotation. On a cluster, the values count.
  init(_ context: TaskContext) {
    self =
      context.runner.stores.cacheSource
      ?? CacheSource(id: context.run.shared.batch?.secrets?.digest ?? "", includesProxy: false)
  }

  /// As entries list it.
  ///
  /// - Parameter usesSecrets: false if the response cannot depend on them.
  func hash(of request: FetchRequest, usesSecrets: Bool) -> String {
    let (shared, proxy) = (usesSecrets || includesProxy ? id : "", includesProxy ? nil : request.proxy)
    return String(Digest.identifier(shared, proxy ?? "").prefix(16))
  }
}
