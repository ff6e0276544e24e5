package import JSON

/// A queue's task that ended as `error` or `unknown`, together with its result. A queue is a chain of batches
/// (segments), and each segment's failed tasks are copied as items into a dead letter log.
package struct DeadLetter: Sendable {
  /// Nil if the task was invalid, or if its record in the segment was corrupt.
  package let task: JSONValue?
  package let result: JSONValue
  package let status: TaskState
  /// The result's sequence number in its segment.
  package let seq: Int
  /// The task's index in its segment.
  package let index: Int
  private let scope: OnceScope?

  /// - Parameter item: bytes that `item(task:scope:result:)` produced.
  package init(_ item: ArraySlice<UInt8>) {
    let json = JSONValue(trusted: item)
    task = json["task"]
    result = json["result"] ?? .null
    status = result["status"]?.isString("error") == true ? .error : .unknown
    seq = result["seq"]?.int ?? 0
    index = result["index"]?.int ?? 0
    scope = json["scope"]?.string.flatMap { UInt64($0, radix: 16) }.map(OnceScope.init)
  }

  package static func item(task: ArraySlice<UInt8>?, scope: OnceScope? = nil, result: ResultLine) -> ArraySlice<UInt8> {
    JSONValue.object(capacity: (task?.count ?? 0) + result.bytes.count) { object in
      if let task { object.member("task", raw: task) }
      object.member("scope", ifPresent: scope.map { String($0.hash, radix: 16) })
      object.member("result", raw: result.bytes.dropLast())
    }.bytes
  }

  /// The task to resubmit. `delay_s` is removed, because the task has already waited. The queue's defaults are not
  /// applied, because the task already includes them and they could restore the delay. The deduplication key `once` is
  /// removed, because the retry would otherwise be dropped as a duplicate of the original. The task stays in its scope,
  /// so that it does not add again what the rest of its job has added to the same segment.
  ///
  /// - Parameter timeout: the `timeout_s` to which the queue was changed. A task that has timed out gets it if it is
  ///   longer, since the task could otherwise never succeed.
  package func taskToRetry(timeout: JSONValue?) -> TaskSpec? {
    guard var task = task?.setting("delay_s", to: nil).setting("once", to: nil) else { return nil }
    // Without a timeout of its own, the task had that of its type, which only the attempt's duration shows.
    let former = task["timeout_s"]?.double ?? (result["duration_ms"]?.double ?? 0) / 1e3
    if result["error"]?["code"]?.isString("timeout") == true, timeout?.double ?? 0 > former {
      task = task.setting("timeout_s", to: timeout)
    }
    return try? TaskSpec(task).joining(scope)
  }
}

extension TaskState {
  package var makesDeadLetter: Bool { self == .error || self == .unknown }
}

extension TaskCounts {
  /// The number of tasks that become dead letters in a queue.
  package var failures: Int { error + unknown }
}
