internal import Clockwork
internal import JSON
internal import Net

/// Encodes the messages that a node sends to clients on the WebSocket `/socket`.
enum SocketResponse {
  /// Confirms a registration, with one object for a single task, or with an array in the submitted order for a list.
  static func registered(_ records: [TaskRecord], asList: Bool) -> [UInt8] {
    message("registered") { writer in
      guard asList else { return write(records[0], into: &writer) }
      writer.array { for record in records { write(record, into: &$0) } }
    }
  }

  /// Confirms a cancellation, with the task's current state. A running task stays `running` until its cleanup has
  /// finished, and a task that had already ended keeps its state.
  static func cancelled(_ record: TaskRecord) -> [UInt8] {
    message("cancelled") { write(record, into: &$0, withState: true) }
  }

  /// The result of a task, in the same format as `GET /tasks/{id}`. The message consists of the returned slices, in
  /// order.
  static func result(_ record: TaskRecord) -> [ArraySlice<UInt8>] {
    var writer = JSONWriter()
    return record.parts(of: &writer) { writer, value in
      writer.object { $0.member("result") { record.write(into: &$0, value: value) } }
    }
  }

  /// An error, with the problem details of RFC 9457. `retry_after_s` replaces HTTP's `Retry-After` header.
  static func refused(_ problem: Problem, submittedID: String?) -> [UInt8] {
    message("error") { writer in
      writer.object { error in
        problem.writeMembers(into: &error)
        error.member("submitted_id", ifPresent: submittedID)
        error.member("retry_after_s", ifPresent: problem.retryAfter)
      }
    }
  }

  private static func message(_ name: String, _ body: (inout JSONWriter) -> Void) -> [UInt8] {
    var writer = JSONWriter()
    writer.object { $0.member(name, body) }
    return writer.bytes
  }

  private static func write(_ record: TaskRecord, into writer: inout JSONWriter, withState: Bool = false) {
    writer.object { object in
      object.member("id", record.id.text)
      object.member("href", record.href)
      object.member("submitted_id", ifPresent: record.name)
      if withState { object.member("state", record.category.stateName.rawValue) }
    }
  }
}
