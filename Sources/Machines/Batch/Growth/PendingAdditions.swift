import Messages

/// A result whose additions are not in the task log yet. They stay in the result log, because a breadth-first level or
/// a slow expansion may have gigabytes of them.
struct PendingAdditions: Sendable {
  let seq: Int
  /// The index of the result's task.
  let parent: Int
  /// About the size of the result's record.
  let byteCount: Int
  let isBreadthFirst: Bool
  /// The keys that the `Outbox` has reserved for its children.
  var keys: [OnceKey] = []
}
