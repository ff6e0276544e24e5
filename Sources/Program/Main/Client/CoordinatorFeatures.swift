import HTTP
import JSON
import Job
import Messages

/// Finds out which features a coordinator has. Only 0.5.0 and later report a version, so the features of earlier
/// releases show in their responses.
///
/// Guarded by: the loop's thread, on which the command runs.
final class CoordinatorFeatures: @unchecked Sendable {
  private let client: ClusterClient
  /// The response to `GET /nodes`, once it was needed; null if this client may not read it.
  private var members: JSONValue?

  init(_ client: ClusterClient) { self.client = client }

  var url: String { client.base }

  /// The advice for a submission that was refused for `stop_after`, which came with bcc77c34; otherwise nil.
  func upgradeAdvice(for refusal: Failure) -> String? {
    guard refusal.text.contains("?stop_after=") else { return nil }
    return "\(url) runs an older release; upgrade it to use run, --secret and --stop-after"
  }

  /// Finds a batch by its idempotency key. A coordinator before 6bb1acf2 ignores the key, and does not repeat it.
  func lookUp(key: String) async throws(Failure) -> KeyLookup {
    let page: JSONValue
    do { page = try await client.ask("/batches?limit=1&idempotency_key=\(PercentEncoding.encoded(key))") } catch {
      guard error.code == "batch_gone" else { throw error }
      return .gone
    }
    guard page["idempotency_key"] != nil else { return .unsupported }
    return page["batches"]?.elements?.first?["id"]?.string.map(KeyLookup.batch) ?? .unused
  }

  /// Whether it keeps logged-in crawls from old nodes, which came with the lookup of keys.
  func routesLoggedInCrawls() async throws(Failure) -> Bool { try await lookUp(key: "probe") != .unsupported }

  /// Its `MessageVersion`, or 1 before 0.5.0. Nil if this client may not read it.
  func messageVersion() async throws(Failure) -> Int? {
    do throws(Failure) {
      if members == nil { members = try await client.ask("/nodes?role=node&state=alive,suspect") }
    } catch {
      guard error.status != .unreachable, !Task.isCancelled else { throw error }
      // A proxy may expose only the routes of batches.
      members = .some(.null)
    }
    return members?.isNull == false ? members?[MessageVersion.name]?.int ?? 1 : nil
  }

  /// The fix, if the coordinator or a node with one of these stores may refuse `save.shared_names`; otherwise nil.
  func obstacleToSharedNames(in stores: Set<String>) async throws(Failure) -> String? {
    guard let version = try await messageVersion(), let members else { return "let this client read /nodes" }
    guard version >= MessageVersion.sharedNames else { return "upgrade the coordinator" }
    let outdated = members["nodes"]?.elements?.first { node in
      node[MessageVersion.name]?.int ?? .max < MessageVersion.sharedNames
        && node["stores"]?.elements?.contains { $0.string.map(stores.contains) == true } == true
    }
    return outdated?["name"]?.string.map { "upgrade \($0)" }
  }
}
