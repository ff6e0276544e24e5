package import JSON

/// A task of a queue that ended as `error` or `unknown`, with its result: one item of a dead letter log.
package struct DeadLetter: Sendable {
  /// Nil if it was invalid, or its record in the segment was corrupt.
  package let task: JSONValue?
  package let result: JSONValue
  package let status: TaskState
  /// The result's number, and the task's index, in their segment.
  package let seq: Int
  package let index: Int

  /// - Parameter item: from `item(task:result:)`.
  package init(_ item: ArraySlice<UInt8>) {
    let json = JSONValue(trusted: item)
    task = json["task"]
    result = json["result"] ?? .null
    status = result["status"]?.isString("error") == true ? .error : .unknown
    seq = result["seq"]?.int ?? 0
    index = result["index"]?.int ?? 0
  }

  package static func item(task: ArraySlice<UInt8>?, result: ResultLine) -> ArraySlice<UInt8> {
    JSONValue.object(capacity: (task?.count ?? 0) + result.bytes.count) { object in
      if let task { object.member("task", raw: task) }
      object.member("result", raw: result.bytes.dropLast())
    }.bytes
  }

  /// It has waited for its `delay_s` once. The queue's defaults are in it already, and would bring a delay back.
  /// A task that a result has added may have a `once` key, which would make it a duplicate of itself.
  package var taskToRetry: TaskSpec? {
    task.flatMap { try? TaskSpec($0.setting("delay_s", to: nil).setting("once", to: nil)) }
  }
}

extension TaskState {
  package var makesDeadLetter: Bool { self == .error || self == .unknown }
}

extension TaskCounts {
  /// The tasks that become dead letters in a queue.
  package var failures: Int { error + unknown }
}
