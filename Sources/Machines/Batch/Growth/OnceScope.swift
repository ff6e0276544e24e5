import Messages

/// Identifies a task that a client added to a queue, together with all its descendants. A `once` string counts only
/// within its scope, because unrelated jobs share a queue's batches.
///
/// Each task's record stores its scope, which its children and its retries inherit. Tasks without one, such as those of
/// an ordinary batch, share the strings of their batch.
package struct OnceScope: Equatable, Sendable {
  let hash: UInt64

  init(hash: UInt64) { self.hash = hash }

  /// The scope that starts with the task at `index`. It includes the segment's number, because a retried dead letter
  /// takes its scope into a later segment.
  init(segment: Int, index: Int) { hash = TaskKey.mix(TaskKey.mix(UInt64(segment)) &+ UInt64(index)) }

  /// The key under which the batch stores `key` for this scope. Journals contain it, so it must not change.
  func qualify(_ key: OnceKey) -> OnceKey { OnceKey(hash: TaskKey.mix(key.hash ^ hash)) }
}
