import JSON

/// Task types that no node has: misspelt, or of a node that is yet to come, as all are where there is no node.
enum MissingTypes {
  private static let most = 5

  /// Why an embedded run, which no other node will join, cannot run the batch's queued tasks; nil while it starts.
  static func obstacle(to batch: BatchStatus, _ client: ClusterClient) async -> String? {
    guard let known = await known(client), !known.isEmpty else { return nil }
    if let type = batch.missingTypes.first(where: { !known.contains($0) }) {
      let hint = NearestName.of(type, among: known).map { "; did you mean \($0)?" } ?? "."
      return "unknown task type '\(type)'\(hint) Available: \(known.joined(separator: ", ")); --worker adds others"
    }
    guard batch.waitingFor == "where" else { return nil }
    return batch.detail == nil
      ? "the tasks' `where` needs tags that this run lacks; remove it, or pass --tag K=V"
      : "the tasks name a store that this run lacks; pass --save DIR/ to download, or -T or -F to upload"
  }

  private static func known(_ client: ClusterClient) async -> [String]? {
    (try? await client.ask("/task-types")).map { $0["task_types"]?.elements?.compactMap { $0["name"]?.string } ?? [] }
  }

  /// Names those that the nodes lack, and the nearest that there are; without any node, how to start one.
  ///
  /// - Parameter hasBatch: a batch was accepted, and waits for them.
  static func tell(
    _ types: [String], _ client: ClusterClient, hasBatch: Bool = true, say: (String) -> Void = Terminal.say
  ) async {
    guard !types.isEmpty, let known = await known(client) else { return }
    if known.isEmpty, let nodes = try? await client.ask("/nodes"),
      let start = ClusterHealth.firstNode(nodes, isLocked: client.access.authorities != nil)
    {
      return say("there is no node yet\(hasBatch ? ", and the batch waits" : ""): start one with `\(start)`")
    }
    let missing = types.prefix(most).filter { !known.contains($0) }
    for type in missing {
      let hint = NearestName.of(type, among: known).map { "; did you mean \($0)?" } ?? "."
      let wait = hasBatch ? " The batch waits for one that has it." : ""
      say("no node has the task type '\(Table.printable(type))'\(hint)\(wait)")
    }
    if !missing.isEmpty, !known.isEmpty { say("the nodes have \(Table.printable(known.joined(separator: ", ")))") }
  }
}
