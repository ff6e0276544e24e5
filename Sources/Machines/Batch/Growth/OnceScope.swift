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
}

extension OnceKey {
  /// The key that the batch stores for this one in `scope`. Journals contain it, so the formula must not change.
  func qualified(by scope: OnceScope?) -> OnceKey { scope.map { OnceKey(hash: TaskKey.mix(hash ^ $0.hash)) } ?? self }
}

/// The scope of each of a batch's tasks. It takes no memory in a batch without scopes.
struct OnceScopeTable: Sendable {
  /// Zero stands for no scope.
  private var hashes: [UInt64] = []

  subscript(index: Int) -> OnceScope? {
    index < hashes.count && hashes[index] != 0 ? OnceScope(hash: hashes[index]) : nil
  }

  /// Records the scope of the batch's last task. It forgets any later ones, which were rolled back.
  mutating func append(_ scope: OnceScope?, at index: Int) {
    if index < hashes.count { hashes.removeLast(hashes.count - index) }
    guard let scope else { return }
    hashes += repeatElement(0, count: index - hashes.count)
    hashes.append(scope.hash)
  }
}
