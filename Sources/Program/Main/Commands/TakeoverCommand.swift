import Flags
import JSON

/// `ignareo takeover`: forces a coordinator to become active although its data may be out of date.
///
/// Terms in the help text:
/// - A pool is a stored list of items that tasks consume.
/// - A batch is "in doubt" if its tasks may have run since the data was copied.
/// - A twin is another coordinator with a copy of the same data.
/// - To claim the nodes is to make them reject earlier coordinators (fencing).
extension Command {
  private static let reuseItems = Flag(
    "reuse-items", .boolean,
    "trust its pools and its record of retries, although items may be used and tasks retried twice", env: .ignored)

  static let takeover = Command(
    "takeover", "", "activates a coordinator that has stale or restored data",
    examples: ["ignareo takeover --coordinator host-2:55555"],
    details: """
      Use it only if the newest data is lost, or is this copy. The coordinator claims the nodes and sends the webhooks \
      that it has held.
      Its batches in doubt stay paused until `ignareo resume`. It does not take over while a twin is active.
      """, flags: ClusterClient.flags + [reuseItems]
  ) { flags in
    try flags.expectOperands(atMost: 0)
    let query = flags.has("reuse-items") ? "?reuse_items=true" : ""
    return try ClusterClient.run(flags) { client in
      let response = try await client.fetchJSON("/takeover\(query)", method: "POST")
      let isActive = response["standing"]?.string == "active"
      let text = isActive ? "the coordinator is active" : "the coordinator takes over once it has checked the nodes"
      client.print(response, as: "\(text)\n")
      return .success
    }
  }
}
