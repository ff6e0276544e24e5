internal import JSON
internal import Messages

/// Collects the additions that one attempt, including its spawned subtasks, makes to its batch if it succeeds.
///
/// Additions are child tasks (such as the links that a crawl finds) and the batch context (a JSON value that all later
/// tasks of the batch receive). A child's `once` key is its deduplication key.
///
/// Callers pass text unescaped, because `ChildSanitizer` handles secrets and secret placeholders when the attempt ends.
///
/// Guarded by: the thread of the attempt's event loop.
final class AdditionBuffer {
  private var children: [ChildTask] = []
  private var keys: Set<OnceKey> = []
  private var childBytes = 0
  /// The `once` keys of the tasks that the attempt chose not to add, by reason.
  private var skippedKeys: [String: Set<OnceKey>] = [:]
  private var skippedCount = 0
  private var context: JSONValue?
  /// JSON members to merge into the batch context. Unlike `context`, they preserve what other tasks have set.
  private var contextMembers: JSONValue?
  /// Whether the children wait until all earlier tasks of the batch have finished, so that a crawl proceeds by level.
  var isBreadthFirst = false

  func addContextMembers(_ members: JSONValue) {
    contextMembers = contextMembers?.appending(membersOf: members) ?? members
  }

  /// Modifies every child, to apply information that the attempt learns only after adding its children.
  func changeChildren(_ change: (inout ChildTask) -> Void) {
    for index in children.indices { change(&children[index]) }
  }

  /// Adds a child task, unless the attempt has already added a child with the same `once` key.
  func add(_ child: ChildTask) throws(TaskFailure) {
    if let key = child.once, keys.contains(key) { return }
    let bytes = child.json.bytes.count
    guard bytes <= Limits.maxTaskBytes else {
      throw TaskFailure(.tooLarge, "an added task has \(bytes) bytes, and the limit is 1 MiB; pass large data by URL")
    }
    guard !child.json.isNested(deeperThan: Limits.maxValueDepth) else {
      throw TaskFailure(.tooLarge, "an added task is nested deeper than \(Limits.maxValueDepth) levels")
    }
    guard children.count < TaskAdditions.maxCount, childBytes + bytes <= TaskAdditions.maxBytes else {
      throw TaskFailure.tooManyAdditions
    }
    if let key = child.once { keys.insert(key) }
    childBytes += bytes
    children.append(child)
  }

  /// Counts a task that the attempt chose not to add. Tasks beyond the limits of `TaskAdditions` are not counted.
  ///
  /// - Parameter reason: one of a few short names, such as `robots`.
  func skip(_ key: OnceKey, reason: String) {
    // `reasonLimit` bounds both the length of a reason and the number of distinct reasons.
    guard skippedCount < TaskAdditions.maxCount, reason.utf8.count <= TaskAdditions.reasonLimit,
      skippedKeys.count < TaskAdditions.reasonLimit || skippedKeys[reason] != nil
    else { return }
    if skippedKeys[reason, default: []].insert(key).inserted { skippedCount += 1 }
  }

  func setContext(_ value: JSONValue) throws(TaskFailure) {
    guard value.bytes.count <= TaskAdditions.maxContextBytes, !value.isNested(deeperThan: Limits.maxValueDepth) else {
      throw Self.contextTooLarge
    }
    context = value
  }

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
    var capacity = TaskAdditions.maxCount - children.count
    var skipped: [TaskAdditions.Skipped] = []
    for (reason, keys) in skippedKeys.sorted(by: { $0.key < $1.key }) where capacity > 0 {
      skipped.append(TaskAdditions.Skipped(reason: reason, keys: Array(keys.prefix(capacity))))
      capacity -= keys.count
    }
    let all = TaskAdditions(
      children: children, skipped: skipped, context: context, contextMembers: contextMembers,
      isBreadthFirst: isBreadthFirst)
    return all.isEmpty ? nil : all
  }
}
