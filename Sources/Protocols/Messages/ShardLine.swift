import Clockwork
package import JSON

/// One line of the NDJSON response that a node streams for a shard, which is a group of tasks that the coordinator
/// sends in one `POST /shards` request.
package enum ShardLine: Sendable {
  /// The result of one attempt at a task.
  case attempt(AttemptResult)
  /// The node's load report, sent once a second. It serves only as a heartbeat, because the coordinator reads the load
  /// from `GET /status`.
  case load
  /// The tasks of the shard that the node has not started yet. All others are running or have finished.
  case held([HeldTask])
  /// The last line, sent after all results.
  case end

  /// The JSON nesting limit for a line. It exceeds the limit for a task's value, because a line nests that value inside
  /// other JSON.
  private static let maxDepth = JSONLimits.depth + 8

  /// Parses a line. Returns nil if it matches none of the cases.
  package init?(_ bytes: ArraySlice<UInt8>) {
    if let result = Self.parseFastPath(bytes) {
      self = .attempt(result)
      return
    }
    var members = ParsedMembers()
    guard
      let value = try? JSONValue.parse(bytes, depthLimit: Self.maxDepth, eachMember: { members.parseMember($0, $1) }),
      value.kind == .object
    else { return nil }
    if let held = members.heldTasks {
      self = .held(held)
    } else if members.isLoad {
      self = .load
    } else if members.isEnd {
      self = .end
    } else if let result = members.attempt {
      self = .attempt(result)
    } else {
      return nil
    }
  }

  /// The fast path for the most common line: a successful result in the exact layout that Ignareo nodes write. Returns
  /// nil for any other line.
  private static func parseFastPath(_ bytes: ArraySlice<UInt8>) -> AttemptResult? {
    var layout = FixedLayoutReader(bytes)
    guard layout.skip("{\"index\":"), let index = layout.nonNegativeInteger(),
      layout.skip(",\"status\":\"ok\",\"value\":"),
      let value = layout.value(depthLimit: maxDepth - 1), layout.skip(",\"started_ms\":"),
      let started = layout.number(),
      layout.skip(",\"duration_ms\":"), let duration = layout.number(),
      let held = layout.skip(",\"held_ms\":") ? layout.number() : 0
    else { return nil }
    var result = AttemptResult(
      index: index, outcome: .ok(value.bytes), startedMilliseconds: started + held, durationMilliseconds: duration,
      heldMilliseconds: held)
    if layout.skip(",\"add\":") {
      result.additions = layout.value(depthLimit: maxDepth - 1).flatMap(TaskAdditions.init(json:))
      if result.additions == nil { return nil }
    }
    return layout.skip("}") && layout.isAtEnd ? result : nil
  }

  /// Returns the task index at the start of a task line or result line, even if the rest cannot be parsed. Coordinators
  /// write `index` first in task lines, and nodes write it first in result lines.
  package static func index(atBeginningOf line: ArraySlice<UInt8>) -> Int? {
    let prefix = Array("{\"index\":".utf8)
    guard line.starts(with: prefix) else { return nil }
    let digits = line.dropFirst(prefix.count).prefix { (0x30...0x39).contains($0) }
    guard digits.endIndex < line.endIndex, line[digits.endIndex] == UInt8(ascii: ",") else { return nil }
    return Int(String(decoding: digits, as: UTF8.self))
  }

  // MARK: Writing

  /// Writes a `held` line, which lists the tasks that have not started.
  ///
  /// The member `reasons` says why each task waits, run-length encoded as `[reason, count]` pairs in the order of
  /// `held`. It is omitted if every reason is `capacity`.
  package static func write(held tasks: [HeldTask], into writer: inout JSONWriter) {
    writer.object { line in
      line.array("held") { array in for task in tasks { array.int(task.index) } }
      guard tasks.contains(where: { $0.reason != .capacity }) else { return }
      line.array("reasons") { runs in
        var remaining = tasks[...]
        while let reason = remaining.first?.reason {
          let count = remaining.prefix { $0.reason == reason }.count
          runs.array { run in
            run.string(reason.rawValue)
            run.int(count)
          }
          remaining.removeFirst(count)
        }
      }
    }
    writer.endLine()
  }

  private static let maxWriteCharacters = 1_000

  package static let endLine = Array("{\"end\":true}\n".utf8)

  /// The JSON members of one line, collected during parsing. Most become the `AttemptResult` or `AttemptError` property
  /// of the same name.
  private struct ParsedMembers {
    var index: Int?
    var status: JSONValue?
    var value: JSONValue?
    var error: JSONValue?
    /// Whether the attempt may have had side effects.
    var effect: Bool?
    var lastWrite: String?
    var retryAfter: Duration?
    var startedMilliseconds = 0.0
    var durationMilliseconds = 0.0
    /// The wait for a connection or a worker process; unrelated to `held`.
    var heldMilliseconds = 0.0
    var hasBegun = true
    /// The indexes of the tasks that the node has not started yet.
    var held: [Int]?
    var reasons: JSONValue?
    /// Whether the attempt does not count toward the task's maximum number of attempts.
    var isExcused = false
    var isAccessDenied = false
    /// Whether no task of the batch can succeed until an operator intervenes.
    var pausesBatch = false
    /// The name of the download destination whose failure set `pausesBatch`.
    var failedStore: String?
    var hadResponse = false
    /// Whether the worker process could not load the task's code.
    var hasFailedToLoad = false
    /// How long after its scheduled time the task started.
    var lateMilliseconds: Double?
    var stepRetries = 0
    var additions: JSONValue?
    var worker: WorkerReport?
    var warnings: TaskWarnings?
    var isLoad = false
    var isEnd = false

    mutating func parseMember(_ key: JSONKey, _ value: JSONValue) {
      switch key {
      case "index": index = value.int
      case "status": status = value
      case "value": self.value = value
      case "error": error = value
      case "effect": effect = value.bool
      case "last_write": lastWrite = value.string.map { String($0.prefix(ShardLine.maxWriteCharacters)) }
      case "retry_after_ms": retryAfter = value.double.map { Duration(secondsClamped: $0 / 1e3) }
      case "started_ms": startedMilliseconds = value.double ?? 0
      case "duration_ms": durationMilliseconds = value.double ?? 0
      case "held_ms": heldMilliseconds = value.double ?? 0
      case "begun": hasBegun = value.bool ?? true
      case "held": held = value.elements.map { $0.compactMap(\.int) }
      case "reasons": reasons = value
      case "excused": isExcused = value.bool ?? false
      case "denied": isAccessDenied = value.bool ?? false
      case "pauses": pausesBatch = value.bool ?? false
      case "store": failedStore = value.string
      case "responded": hadResponse = value.bool ?? false
      case "load_failed": hasFailedToLoad = value.bool ?? false
      case "late_ms": lateMilliseconds = value.double
      case "step_retries": stepRetries = min(max(0, value.int ?? 0), 1_000)
      case "add": additions = value
      case "worker": worker = WorkerReport(json: value)
      case "warnings": warnings = TaskWarnings(json: value)
      case "load": isLoad = true
      case "end": isEnd = value.bool == true
      default: break
      }
    }

    /// The tasks of a `held` line; nil for any other line. A missing or unknown reason defaults to `capacity`.
    var heldTasks: [HeldTask]? {
      guard var tasks = held?.map({ HeldTask(index: $0) }) else { return nil }
      var remaining = tasks.indices
      for run in reasons?.elements.map(Array.init) ?? [] {
        guard let pair = run.elements.map(Array.init), pair.count == 2, let count = pair[1].int, count >= 0 else {
          break
        }
        let reason = pair[0].string.flatMap(HoldReason.init) ?? .capacity
        for offset in remaining.prefix(count) { tasks[offset].reason = reason }
        remaining = remaining.dropFirst(count)
      }
      return tasks
    }

    var attempt: AttemptResult? {
      guard let index, index >= 0, let outcome else { return nil }
      var result = AttemptResult(
        index: index, outcome: outcome, startedMilliseconds: startedMilliseconds + heldMilliseconds,
        durationMilliseconds: durationMilliseconds, heldMilliseconds: heldMilliseconds)
      result.lateMilliseconds = lateMilliseconds
      result.stepRetries = stepRetries
      result.worker = worker
      result.warnings = warnings
      guard case .ok = outcome, let additions else { return result }
      // If the added tasks are invalid, the whole line is rejected: a result must not be recorded without them.
      result.additions = TaskAdditions(json: additions)
      return result.additions == nil ? nil : result
    }

    private var outcome: AttemptResult.Outcome? {
      guard let status else { return nil }
      if status.isString("ok") { return .ok((value ?? .null).bytes) }
      if status.isString("cancelled") {
        return .cancelled(mayHaveActed: effect ?? error?["effect"]?.bool ?? true, lastWrite: lastWrite)
      }
      guard status.isString("error"), let error, error.kind == .object else { return nil }
      var attemptError = AttemptError(parsing: error, effect: effect, hasBegun: hasBegun)
      attemptError.retryAfter = retryAfter
      attemptError.isExcused = isExcused
      attemptError.pausesBatch = pausesBatch
      attemptError.failedStore = pausesBatch ? failedStore : nil
      attemptError.hasFailedToLoad = hasFailedToLoad
      // A task type may report an HTTP status without `responded` or `denied`, so both are also derived from it.
      let httpStatus = error["http"]?["status"]?.int ?? 0
      attemptError.hadResponse = hadResponse || httpStatus != 0
      attemptError.isAccessDenied = isAccessDenied || (401...403).contains(httpStatus) && !attemptError.isRetryable
      return .error(attemptError)
    }
  }
}

extension AttemptError {
  /// Creates an error from a node's error object. The object's `effect` member, which says whether the attempt may have
  /// had side effects, is removed and sets `mayHaveActed`. All other members are kept for users to see.
  ///
  /// - Parameter effect: The value to use if the object has no `effect` member.
  init(parsing object: JSONValue, effect: Bool?, hasBegun: Bool) {
    var effect = effect
    var code: ErrorCode?
    var isRetryable = false
    var visible = JSONWriter()
    visible.object { writer in
      object.forEachMember { key, value in
        switch key {
        case "effect":
          effect = value.bool
          return
        case "code": code = value.string.flatMap(ErrorCode.init)
        case "retryable": isRetryable = value.bool ?? false
        default: break
        }
        writer.key(key.string)
        writer.value(value)
      }
    }
    // A task that has not begun is normally sent to another node without using up an attempt. But an error in the task
    // itself would recur on every node, and the task would be passed on forever. Such a task is therefore treated as
    // begun.
    let isTaskError = code == .badArguments || code == .tooLarge
    self.init(
      code: code, json: visible.bytes[...], isRetryable: isRetryable, mayHaveActed: hasBegun && effect ?? true,
      hasBegun: hasBegun || isTaskError)
  }
}

extension AttemptResult {
  /// Appends the result as one NDJSON line. Traps on `.notBegun` and `.lostTask`, which only a coordinator creates.
  package func write(into writer: inout JSONWriter) {
    writer.object { line in
      line.member("index", index)
      switch outcome {
      case .ok(let value):
        line.member("status", "ok")
        line.member("value", raw: value)
      case .error(let error):
        line.member("status", "error")
        line.member("error", raw: error.withEffect)
        if !error.hasBegun { line.member("begun", false) }
        if error.isExcused { line.member("excused", true) }
        if error.isAccessDenied { line.member("denied", true) }
        if error.pausesBatch { line.member("pauses", true) }
        line.member("store", ifPresent: error.failedStore)
        if error.hadResponse { line.member("responded", true) }
        if error.hasFailedToLoad { line.member("load_failed", true) }
        if let delay = error.retryAfter { line.member("retry_after_ms", delay.inMilliseconds) }
      case .cancelled(let mayHaveActed, let lastWrite):
        line.member("status", "cancelled")
        line.member("effect", mayHaveActed)
        line.member("last_write", ifPresent: lastWrite)
      case .notBegun, .lostTask: preconditionFailure("no node says \(outcome)")
      }
      line.member("started_ms", Self.rounded(startedMilliseconds - heldMilliseconds))
      line.member("duration_ms", Self.rounded(durationMilliseconds))
      // `started_ms` is the time from the shard's arrival to the start of the attempt, so it shows whether the node has
      // spare capacity. The wait for a connection or worker says nothing about that, and is reported apart as
      // `held_ms`.
      if heldMilliseconds >= 1 { line.member("held_ms", Self.rounded(heldMilliseconds)) }
      if let lateMilliseconds { line.member("late_ms", Self.rounded(lateMilliseconds)) }
      if stepRetries > 0 { line.member("step_retries", stepRetries) }
      worker?.write(into: &line)
      warnings?.write(into: &line)
      if let additions { line.member("add") { additions.write(into: &$0) } }
    }
    writer.endLine()
  }

  /// The line that `write` appends, split into slices so that the task's value is not copied.
  package var lineParts: [ArraySlice<UInt8>] {
    var envelope = self
    var value = ArraySlice<UInt8>()
    if case .ok(let bytes) = outcome {
      envelope.outcome = .ok([])
      value = bytes
    }
    var writer = JSONWriter()
    writer.bytes.reserveCapacity(256 + (additions?.byteCount ?? 0))
    envelope.write(into: &writer)
    // Only the index and the status precede the `value` member, so the first `"value":` is that member's name.
    let valueOffset = writer.bytes[...].firstMatch(of: Self.valueName).map { $0 + Self.valueName.count } ?? 0
    return [Array(writer.bytes[..<valueOffset])[...], value, writer.bytes[valueOffset...]]
  }

  private static let valueName = Array(#""value":"#.utf8)

  /// Rounds to microseconds, since more digits would only add noise to every line.
  private static func rounded(_ milliseconds: Double) -> Double { (milliseconds * 1_000).rounded() / 1_000 }
}

extension AttemptError {
  /// The error object with an `effect` member appended for `mayHaveActed`. `json` must have at least one member.
  fileprivate var withEffect: [UInt8] {
    json.dropLast() + Array(",\"effect\":\(mayHaveActed)}".utf8)
  }
}
