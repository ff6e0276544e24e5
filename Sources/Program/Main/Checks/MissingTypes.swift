import JSON

/// Explains to the user that no node supports a task type. Either the type is misspelled, or a node that supports it
/// has not joined yet.
enum MissingTypes {
  /// The maximum number of task types to report.
  private static let maxReportedTypes = 5

  /// Returns the reason why an embedded run (a single in-process node, which no other node will join) can never run the
  /// batch's queued tasks. Returns nil if there is no such reason, or if the node is still starting.
  static func obstacle(to batch: BatchStatus, _ client: ClusterClient) async -> String? {
    guard let supportedTypes = await known(client), !supportedTypes.isEmpty else { return nil }
    if let type = batch.missingTypes.first(where: { !supportedTypes.contains($0) }) {
      let hint = NearestName.of(type, among: supportedTypes).map { "; did you mean \($0)?" } ?? "."
      return
        "unknown task type '\(type)'\(hint) Available: \(supportedTypes.joined(separator: ", ")); --worker adds others"
    }
    // The reason `where` means that no node meets the tasks' placement constraints: their tags, or their store (a named
    // file directory).
    guard batch.waitingFor == "where" else { return nil }
    return batch.detail == nil
      ? "the tasks' `where` needs tags that this run lacks; remove it, or pass --tag K=V"
      : "the tasks name a store that this run lacks; pass --save DIR/ to download, or -T or -F to upload"
  }

  /// Fetches the task types that the nodes support. Returns nil if the request fails.
  private static func known(_ client: ClusterClient) async -> [String]? {
    (try? await client.fetchJSON("/task-types")).map {
      $0["task_types"]?.elements?.compactMap { $0["name"]?.string } ?? []
    }
  }

  /// Prints each of `types` that no node supports, with the most similar supported name. If the cluster has no nodes,
  /// prints how to start one, and if it cannot use them, why.
  ///
  /// - Parameter hasBatch: whether a batch has already been accepted and is waiting for these types.
  static func report(
    _ types: [String], _ client: ClusterClient, hasBatch: Bool = true, say: (String) -> Void = Terminal.say
  ) async {
    guard !types.isEmpty, let supportedTypes = await known(client) else { return }
    if supportedTypes.isEmpty, let nodes = try? await client.fetchJSON("/nodes") {
      let wait = hasBatch ? ", and the batch waits" : ""
      if let startCommand = ClusterHealth.firstNodeCommand(nodes, isSecured: client.hasCA) {
        return say("there is no node yet\(wait): start one with `\(startCommand)`")
      }
      if let group = NodeGroup.withProblems(in: nodes).first, !group.isWarning {
        return say(Table.printable("no node can run tasks\(wait). \(group.names): \(group.text)"))
      }
    }
    let missing = types.prefix(maxReportedTypes).filter { !supportedTypes.contains($0) }
    for type in missing {
      let hint = NearestName.of(type, among: supportedTypes).map { "; did you mean \($0)?" } ?? "."
      let wait = hasBatch ? " The batch waits for one that has it." : ""
      say("no node has the task type '\(Table.printable(type))'\(hint)\(wait)")
    }
    if !missing.isEmpty, !supportedTypes.isEmpty {
      say("the nodes have \(Table.printable(supportedTypes.joined(separator: ", ")))")
    }
  }
}
