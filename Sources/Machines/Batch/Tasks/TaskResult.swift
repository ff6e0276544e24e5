package import Clockwork
package import JSON
package import Messages

/// Encodes a task's result in the form that clients read: one line of NDJSON.
package enum TaskResult {
  /// Appends the result line, including its line break.
  ///
  /// - Parameters:
  ///   - outcome: the task's final outcome.
  ///   - seq: the position of the result among the batch's results, starting at 1.
  ///   - id: an encoded JSON string.
  ///   - meta: any encoded JSON value.
  ///   - created: when the batch was created.
  package static func write(
    _ outcome: TaskEnd, seq: Int, id: ArraySlice<UInt8>?, meta: ArraySlice<UInt8>? = nil, created: Timestamp,
    into bytes: inout [UInt8]
  ) {
    var writer = JSONWriter(appendingTo: exchange(&bytes, with: []))
    writer.object {
      $0.member("seq", seq)
      $0.member("index", outcome.index)
      if let id, !id.isEmpty { $0.member("id", raw: id) }
      if let meta, !meta.isEmpty { $0.member("meta", raw: meta) }
      $0.member("status", outcome.status.name)
      writeDetail(outcome.detail, into: &$0)
      if let node = outcome.node { $0.member("node", node) }
      $0.member("attempts", outcome.attempts)
      if outcome.node != nil { writeStart(start(of: outcome, created), into: &$0) }
      if outcome.arrivalMilliseconds > 0 { $0.member("arrival_ms", Int(outcome.arrivalMilliseconds)) }
      $0.member("queued_ms", rounded(outcome.queuedMilliseconds))
      $0.member("duration_ms", rounded(outcome.durationMilliseconds))
      if let late = outcome.lateMilliseconds { $0.member("late_ms", rounded(late)) }
      outcome.worker?.write(into: &$0)
      outcome.warnings?.write(into: &$0)
    }
    writer.endLine()
    bytes = writer.bytes
  }

  /// The time from the batch's creation to the start of the task's last attempt, in milliseconds.
  package static func startOffset(of outcome: TaskEnd) -> Double {
    Double(outcome.arrivalMilliseconds) + rounded(outcome.queuedMilliseconds)
  }

  /// Computes the start offset from the members of a result line. Older releases omit `arrival_ms` and include that
  /// time in `queued_ms`.
  package static func startOffset(arrival: JSONValue?, queued: JSONValue?) -> Double? {
    queued?.double.map { $0 + (arrival?.double ?? 0) }
  }

  /// When the last attempt began.
  private static func start(of outcome: TaskEnd, _ created: Timestamp) -> Timestamp {
    Timestamp(milliseconds: created.milliseconds + Int64(min(startOffset(of: outcome), 1e15)))
  }

  /// Returns the task's error object and the time of the failure, or nil if the task has no error.
  package static func failure(of outcome: TaskEnd, created: Timestamp) -> (error: JSONValue, at: Timestamp)? {
    let bytes: ArraySlice<UInt8>
    switch outcome.detail {
    case .error(let error): bytes = error
    case .failure(let code, let message): bytes = error(code, message)
    case .none, .value: return nil
    }
    let begun = start(of: outcome, created).milliseconds
    let at = Timestamp(milliseconds: begun + Int64(min(rounded(outcome.durationMilliseconds), 1e15)))
    return (JSONValue(trusted: bytes), at)
  }

  /// Writes the JSON object for an error that the coordinator itself detected.
  package static func writeError(_ code: ErrorCode, _ message: String, into writer: inout JSONWriter) {
    writer.object {
      $0.member("code", code.rawValue)
      $0.member("message", message)
      $0.member("retryable", false)
    }
  }

  static func error(_ code: ErrorCode, _ message: String) -> ArraySlice<UInt8> {
    var writer = JSONWriter()
    writeError(code, message, into: &writer)
    return writer.bytes[...]
  }

  /// Rounds milliseconds to whole microseconds, because the clocks are no more precise than that.
  package static func rounded(_ milliseconds: Double) -> Double {
    milliseconds.isFinite ? (max(0, milliseconds) * 1_000).rounded() / 1_000 : 0
  }

  private static func writeStart(_ time: Timestamp, into writer: inout JSONWriter) {
    time.withRFC3339 { writer.member("started_at", utf8: $0) }
  }

  private static func writeDetail(_ detail: TaskEnd.Detail, into writer: inout JSONWriter) {
    switch detail {
    case .none: break
    case .value(let bytes): writer.member("value", raw: bytes)
    case .error(let bytes): writer.member("error", raw: bytes)
    case .failure(let code, let message): writer.member("error") { writeError(code, message, into: &$0) }
    }
  }
}
