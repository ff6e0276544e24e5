internal import Clockwork
internal import JSON
internal import Loop
internal import Messages

/// A task's state as the API reports it. The node's internal states are more fine-grained.
enum TaskStateName: String, CaseIterable {
  case queued, running, ok, error, cancelled

  /// The internal states that the API reports as this state.
  var internalStates: [TaskRegistry.Category] {
    switch self {
    case .queued: [.queued, .backingOff, .heldBack]
    case .running: [.running]
    case .ok: [.ok]
    case .error: [.error]
    case .cancelled: [.cancelled]
    }
  }
}

extension TaskRegistry.Category {
  var stateName: TaskStateName {
    switch self {
    case .queued, .backingOff, .heldBack: .queued
    case .running: .running
    case .ok: .ok
    case .error: .error
    case .cancelled: .cancelled
    }
  }
}

/// The JSON representation of a task in the node's API.
extension TaskRecord {
  package var href: String { Self.href(of: id) }
  static func href(of id: UUIDv7) -> String { "/tasks/\(id.text)" }

  /// The body of `GET /tasks/{id}`, split into parts so that a large result value is not copied.
  package var json: [ArraySlice<UInt8>] {
    var writer = JSONWriter()
    return parts(of: &writer) { write(into: &$0, value: $1) }
  }

  /// Returns the JSON that `write` produces. A large result value becomes a separate part instead of being copied.
  ///
  /// - Parameter write: writes the JSON, and calls its second argument to write the `value` member.
  func parts(
    of writer: inout JSONWriter, _ write: (inout JSONWriter, _ value: (inout JSONWriter, JSONValue) -> Void) -> Void
  ) -> [ArraySlice<UInt8>] {
    var largeValue: (place: Int, value: JSONValue)?
    write(&writer) { object, value in
      guard value.bytes.count > Limits.maxCopiedValueBytes else { return object.member("value", value) }
      // Writes only the member's name, and remembers the offset at which the value belongs.
      object.member("value", raw: [])
      largeValue = (object.bytes.count, value)
    }
    guard let (offset, value) = largeValue else { return [writer.bytes[...]] }
    return [writer.bytes[..<offset], value.bytes, writer.bytes[offset...]]
  }

  /// - Parameter value: writes or omits the `value` member, which may be large.
  func write(into writer: inout JSONWriter, value: (inout JSONWriter, JSONValue) -> Void) {
    writer.object { object in
      object.member("id", id.text)
      object.member("href", href)
      object.member("task", type.name)
      object.member("submitted_id", ifPresent: name)
      if let meta { object.member("meta", meta) }
      if case .shard(let shard, let index) = owner {
        object.member("batch", ifPresent: shard.batch)
        object.member("index", index)
      }
      object.member("state", category.stateName.rawValue)
      if case .ended(let result) = state { write(result, value: value, into: &object) }
      object.member("attempts", attemptsBegun)
      object.member("created_at", createdAt.rfc3339)
      writeProgress(into: &object)
    }
  }

  /// Writes the members of a result, in the same format that the API uses for a batch's results.
  private func write(
    _ result: TaskEnding, value write: (inout JSONWriter, JSONValue) -> Void, into object: inout JSONWriter
  ) {
    object.member("status", category.stateName.rawValue)
    switch result.outcome {
    case .ok(let value): write(&object, value)
    case .error(let failure): object.member("error") { failure.write(into: &$0) }
    case .cancelled:
      // Only a task that its own deadline canceled has an `error` member.
      guard isOverdue else { break }
      object.object("error") {
        $0.member("code", "deadline")
        $0.member("message", "its deadline_s expired")
        $0.member("retryable", false)
      }
    }
    object.member("finished_at", result.finishedAt.rfc3339)
    object.member("queued_ms", result.queued.inMilliseconds.rounded(toPlaces: 3))
    object.member("duration_ms", result.duration.inMilliseconds.rounded(toPlaces: 3))
    if let late = remarks.lateMilliseconds { object.member("late_ms", late.rounded(toPlaces: 3)) }
    remarks.worker?.write(into: &object)
    remarks.warnings?.write(into: &object)
  }

  /// Writes what an unfinished task is waiting for, if anything.
  private func writeProgress(into object: inout JSONWriter) {
    switch state {
    case .backingOff:
      // Without an earlier failure, the task is waiting for its initial delay rather than for a retry.
      object.member("waiting_for", lastFailure == nil ? "delay" : "backoff")
      if let lastFailure { object.member("last_error") { lastFailure.write(into: &$0) } }
    case .queued, .heldBack, .waitingToStart: object.member("waiting_for", "capacity")
    case .running, .stopping, .ended: break
    }
  }
}

extension TaskFailure {
  /// Writes the API's `error` object.
  ///
  /// - Parameter withEffect: whether to add `effect`, which says whether the failed attempt may have had side effects.
  func write(into writer: inout JSONWriter, withEffect: Bool = false) {
    writer.object { error in
      error.member("code", codeName)
      error.member("message", message)
      error.member("retryable", isRetryable)
      if withEffect { error.member("effect", mayHaveTakenEffect) }
      error.member("pointer", ifPresent: pointer)
      if let diagnostics { JSONValue(trusted: diagnostics[...]).forEachMember { error.member($0.string, $1) } }
      guard let response = self.answer else { return }
      error.object("http") {
        $0.member("url", response.url)
        $0.member("status", response.status)
        $0.member("body", ifPresent: responseText)
      }
    }
  }
}

extension Double {
  /// Rounds to `places` decimal places. Timings are rounded to the microsecond, because more digits would be noise.
  func rounded(toPlaces places: Int) -> Double {
    var scale = 1.0
    for _ in 0..<places { scale *= 10 }
    return (self * scale).rounded() / scale
  }
}

extension TaskPool {
  func count(of state: TaskStateName) -> Int { state.internalStates.map { registry[$0].count }.reduce(0, +) }

  /// Returns the body of `GET /tasks`: the task counts by state, and the given tasks without their result values.
  func listing(of records: [TaskRecord]) -> [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.object("counts") { counts in
        for name in TaskStateName.allCases {
          counts.member(name.rawValue, count(of: name))
        }
      }
      object.array("tasks") { array in
        for record in records { record.write(into: &array, value: { _, _ in }) }
      }
    }
    return writer.bytes
  }

  func newest(_ limit: Int) -> [TaskRecord] { registry.newest(limit) }

  func newest(_ limit: Int, in states: [TaskRegistry.Category]) -> [TaskRecord] {
    let candidates = states.flatMap { registry[$0].newest(limit) }
    return Array(candidates.sorted { $0.serial > $1.serial }.prefix(limit))
  }
}
