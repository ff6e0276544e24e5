import JSON
import Messages

/// The additions of one result, from its arrival until they are in the task log.
struct PendingAdditions: Sendable {
  let seq: Int
  /// The index of the result's task.
  let parent: Int
  /// `TaskAdditions`, as the result's record has them.
  let json: [UInt8]
  let isBreadthFirst: Bool
  /// Of its children. Empty after a restart, which costs only the early removal of duplicates.
  let keys: [OnceKey]

  /// From the result log.
  init(seq: Int, parent: Int, json: ArraySlice<UInt8>) {
    (self.seq, self.parent, self.json, keys) = (seq, parent, Array(json), [])
    isBreadthFirst = TaskAdditions.isBreadthFirst(json)
  }

  init(seq: Int, parent: Int, _ additions: TaskAdditions) {
    (self.seq, self.parent, isBreadthFirst) = (seq, parent, additions.isBreadthFirst)
    json = Array(JSONValue.writing { additions.write(into: &$0) }.bytes)
    keys = additions.children.compactMap(\.once)
  }
}
