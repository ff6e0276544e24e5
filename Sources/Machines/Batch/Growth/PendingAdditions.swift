import Messages

/// A reference to a result whose additions (the child tasks that it asks to add) are not in the batch's task log yet.
/// The additions themselves stay in the result log instead of in memory, because one level of a breadth-first crawl, or
/// a backlog, can amount to gigabytes.
struct PendingAdditions: Sendable {
  /// The result's sequence number in its batch.
  let seq: Int
  /// The index of the result's task.
  let parent: Int
  /// The approximate size of the result's record.
  let byteCount: Int
  /// Whether the children wait until the current crawl level is complete.
  let isBreadthFirst: Bool
  /// The deduplication keys that the `Outbox` (the queue of these references) has reserved for the children.
  var keys: [OnceKey] = []
  /// The parent's scope, which its children join. It is set when the expansion begins.
  var scope: OnceScope?
}
