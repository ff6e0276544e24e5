import JSON

/// Task types that no node has: misspelt, or of a node that is yet to come, as all are where there is no node.
enum MissingTypes {
  private static let most = 5

  /// Names those that the nodes lack, and the nearest that there are; without any node, how to start one.
  ///
  /// - Parameter hasBatch: a batch was accepted, and waits for them.
  static func tell(
    _ types: [String], _ client: ClusterClient, hasBatch: Bool = true, say: (String) -> Void = Terminal.say
  ) async {
    guard !types.isEmpty, let answer = try? await client.ask("/task-types") else { return }
    let known = answer["task_types"]?.elements?.compactMap { $0["name"]?.string } ?? []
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
