internal import JSON
internal import Loop
internal import Messages

/// Collects the additions that one attempt, including its spawned subtasks, makes to its batch if it succeeds.
///
/// Additions are child tasks (such as the links that a crawl finds) and the batch context (a JSON value that all later
/// tasks of the batch receive). A child's `once` key is its deduplication key.
///
/// Callers pass text unescaped, because `ChildSanitizer` handles secrets and secret placeholders when the attempt ends.
///
/// A Swift task type may add tasks from any thread.
final class AdditionBuffer: Sendable {
  private struct State {
    var children: [ChildTask] = []
    var keys: Set<OnceKey> = []
    var childBytes = 0
    /// The `once` keys of the tasks that the attempt chose not to add, by reason.
    var skippedKeys: [String: Set<OnceKey>] = [:]
    var skippedCount = 0
    var context: JSONValue?
    /// JSON members to merge into the batch context. Unlike `context`, they preserve what other tasks have set.
    var contextMembers: JSONValue?
    var isBreadthFirst = false
    var isClosed = false
  }

  private let state = Lock(State())

  /// Makes the children wait until all earlier tasks of the batch have finished, so that a crawl proceeds by level.
  func makeBreadthFirst() { state.withLock { $0.isBreadthFirst = true } }

  func addContextMembers(_ members: JSONValue) {
    state.withLock { $0.contextMembers = $0.contextMembers?.appending(membersOf: members) ?? members }
  }

  /// Modifies every child, to apply information that the attempt learns only after adding its children.
  func changeChildren(_ change: (inout ChildTask) -> Void) {
    state.withLock { state in for index in state.children.indices { change(&state.children[index]) } }
  }

  /// Adds a child task, unless the attempt has already added a child with the same `once` key.
  func add(_ child: ChildTask) throws(TaskFailure) {
    try state.withLock { state throws(TaskFailure) in
      guard !state.isClosed else { throw Self.attemptHasEnded }
      if let key = child.once, state.keys.contains(key) { return }
      let bytes = child.json.bytes.count
      guard bytes <= Limits.maxTaskBytes else {
        throw TaskFailure(.tooLarge, "an added task has \(bytes) bytes, and the limit is 1 MiB; pass large data by URL")
      }
      guard !child.json.isNested(deeperThan: Limits.maxValueDepth) else {
        throw TaskFailure(.tooLarge, "an added task is nested deeper than \(Limits.maxValueDepth) levels")
      }
      guard state.children.count < TaskAdditions.maxCount, state.childBytes + bytes <= TaskAdditions.maxBytes else {
        throw TaskFailure.tooManyAdditions
      }
      if let key = child.once { state.keys.insert(key) }
      state.childBytes += bytes
      state.children.append(child)
    }
  }

  /// Counts a task that the attempt chose not to add. Tasks beyond the limits of `TaskAdditions` are not counted.
  ///
  /// - Parameter reason: one of a few short names, such as `robots`.
  func skip(_ key: OnceKey, reason: String) {
    state.withLock { state in
      // `reasonLimit` bounds both the length of a reason and the number of distinct reasons.
      guard state.skippedCount < TaskAdditions.maxCount, reason.utf8.count <= TaskAdditions.reasonLimit,
        state.skippedKeys.count < TaskAdditions.reasonLimit || state.skippedKeys[reason] != nil
      else { return }
      if state.skippedKeys[reason, default: []].insert(key).inserted { state.skippedCount += 1 }
    }
  }

  func setContext(_ value: JSONValue) throws(TaskFailure) {
    guard value.bytes.count <= TaskAdditions.maxContextBytes, !value.isNested(deeperThan: Limits.maxValueDepth) else {
      throw Self.contextTooLarge
    }
    state.withLock { $0.context = value }
  }

  /// Makes `add` fail from now on.
  func close() { state.withLock { $0.isClosed = true } }

  static let attemptHasEnded = TaskFailure(
    .internal, "the attempt has ended, so it can add no task; await the code that adds it before returning",
    isRetryable: false)

  /// The error for a task that tries to add tasks, but has no batch that supports additions.
  static let noBatch = TaskFailure(
    .badArguments,
    "this task adds tasks, so it needs a batch: submit it to a coordinator (ignareo run, ignareo submit, "
      + "POST /batches) that is as new as this node")

  static let contextTooLarge = TaskFailure(
    .tooLarge, "the data that a batch's tasks share is limited to 1 MiB and \(Limits.maxValueDepth) levels")

  /// The collected additions, or nil if there are none. If the count limit is reached, children take precedence over
  /// skipped keys.
  var additions: TaskAdditions? {
    let state = state.withLock { $0 }
    var capacity = TaskAdditions.maxCount - state.children.count
    var skipped: [TaskAdditions.Skipped] = []
    for (reason, keys) in state.skippedKeys.sorted(by: { $0.key < $1.key }) where capacity > 0 {
      skipped.append(TaskAdditions.Skipped(reason: reason, keys: Array(keys.prefix(capacity))))
      capacity -= keys.count
    }
    let all = TaskAdditions(
      children: state.children, skipped: skipped, context: state.context, contextMembers: state.contextMembers,
      isBreadthFirst: state.isBreadthFirst)
    return all.isEmpty ? nil : all
  }
}
