import HTTP
import JSON
import Job
import Messages

/// Detects which features a coordinator supports. Releases from 0.5.0 on report a message (protocol) version. For
/// earlier releases, support is inferred from their responses.
///
/// Guarded by: the loop's thread, on which the command runs.
final class CoordinatorFeatures: @unchecked Sendable {
  private let client: ClusterClient
  /// The cached response to `GET /nodes`. Nil until it is fetched, and JSON null if this client cannot read it.
  private var nodesResponse: JSONValue?

  init(_ client: ClusterClient) { self.client = client }

  var url: String { client.base }

  /// Returns advice to upgrade if the coordinator rejected a submission because it predates the `stop_after` parameter
  /// (commit bcc77c34); otherwise nil.
  func upgradeAdvice(for rejection: Failure) -> String? {
    guard rejection.text.contains("?stop_after=") else { return nil }
    return "\(url) runs an older release; upgrade it to use run, --secret and --stop-after"
  }

  /// Finds a batch by its idempotency key. A coordinator that predates commit 6bb1acf2 ignores the key, which shows
  /// because its response does not echo the key.
  func lookUp(key: String) async throws(Failure) -> KeyLookup {
    let page: JSONValue
    do { page = try await client.fetchJSON("/batches?limit=1&idempotency_key=\(PercentEncoding.encoded(key))") } catch {
      guard error.code == "batch_gone" else { throw error }
      return .gone
    }
    guard page["idempotency_key"] != nil else { return .unsupported }
    return page["batches"]?.elements?.first?["id"]?.string.map(KeyLookup.batch) ?? .unused
  }

  /// Whether the coordinator avoids sending logged-in crawls to old nodes. That feature was released together with
  /// lookup by idempotency key, so this method tests for the lookup.
  func routesLoggedInCrawls() async throws(Failure) -> Bool { try await lookUp(key: "probe") != .unsupported }

  /// Returns the coordinator's `MessageVersion`, which is 1 for releases before 0.5.0. Returns nil if this client
  /// cannot read the version.
  func messageVersion() async throws(Failure) -> Int? {
    do throws(Failure) {
      if nodesResponse == nil { nodesResponse = try await client.fetchJSON("/nodes?role=node&state=alive,suspect") }
    } catch {
      guard error.status != .unreachable, !Task.isCancelled else { throw error }
      // A proxy may expose only the batch endpoints.
      nodesResponse = .some(.null)
    }
    return nodesResponse?.isNull == false ? nodesResponse?[MessageVersion.name]?.int ?? 1 : nil
  }

  /// Checks that the coordinator, and every node that has one of `stores` (download destinations), supports the task
  /// field `save.shared_names`. Returns what the user must do if support is missing or unknown; otherwise nil.
  func obstacleToSharedNames(in stores: Set<String>) async throws(Failure) -> String? {
    guard let version = try await messageVersion(), let nodesResponse else { return "let this client read /nodes" }
    guard version >= MessageVersion.sharedNames else { return "upgrade the coordinator" }
    let outdated = nodesResponse["nodes"]?.elements?.first { node in
      // A node that reports no version is assumed to be up to date.
      node[MessageVersion.name]?.int ?? .max < MessageVersion.sharedNames
        && node["stores"]?.elements?.contains { $0.string.map(stores.contains) == true } == true
    }
    return outdated?["name"]?.string.map { "upgrade \($0)" }
  }
}
