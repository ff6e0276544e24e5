import Batch
import Clockwork
import JSON
import Loop
import Messages
import Net

/// Writes a task's JSON status, from the journal and the scheduler's state.
///
/// A task's key is the host or custom string whose tasks share a rate limit. A lease is a node's right to run tasks of
/// a key, and a silent lease is one held by an unresponsive node.
///
/// Guarded by: the loop's thread.
final class TaskRenderer {
  private let dispatcher: Dispatcher
  private let keeper: ResultKeeper
  private let leases: LeaseBroker
  private let loop: EventLoop

  init(dispatcher: Dispatcher, keeper: ResultKeeper, leases: LeaseBroker, loop: EventLoop) {
    self.dispatcher = dispatcher
    self.keeper = keeper
    self.leases = leases
    self.loop = loop
  }

  /// Responds with the task's JSON, once the server has memory for its result.
  func respond(_ status: Int, with index: Int, of batch: BatchRecord, to exchange: HTTPExchange) {
    ResultReader(batch: batch, exchange: exchange).admit(index..<index + 1) { [self] admitted in
      if case .failure(let failure) = admitted { return exchange.respond(failure.problem) }
      read(index, of: batch, redactsValue: exchange.needsRedaction) { document in
        if let document { exchange.respond(status: status, json: document) } else { exchange.respond(.unreadable) }
      }
    }
  }

  /// Calls `then` with the task's JSON, or with nil if the journal cannot be read.
  ///
  /// - Parameter redactsValue: whether to mask credentials in the result's value. They are always masked in all other
  ///   fields.
  func read(
    _ index: Int, of batch: BatchRecord, redactsValue: Bool,
    _ then: @escaping ([UInt8]?) -> Void
  ) {
    let progress = dispatcher.task(index, of: batch)
    let position = dispatcher.scheduler.queuePosition(of: index, in: batch.id)
    let key = dispatcher.scheduler.status(ofTask: index, in: batch.id)?.key
    let silentLease = key.flatMap(leases.silentLease)
    let silentNode = dispatcher.query { $0.silentNode(of: batch.id, task: index) }
    batch.journal.readTasks([index]) { [keeper, loop] tasks in
      batch.journal.readResult(of: index) { line in
        guard case .success(let tasks) = tasks, case .success(let line) = line else { return then(nil) }
        // Hide a result that is not durable yet, because it may still be lost.
        let result = line.flatMap { $0.seq <= batch.resultCount ? $0 : nil }.map {
          JSONValue(trusted: $0.bytes.dropLast())
        }
        // A large result is parsed and copied off the event loop.
        let count = result?.bytes.count ?? 0
        BackgroundThread.offloadIfLarge(count, on: loop, { result?.fields }) { fields in
          let document = TaskDocument(
            batch: batch, index: index, task: tasks[index], result: fields, progress: progress, position: position,
            silentLease: silentLease, silentNode: silentNode, recentDurations: keeper.keys)
          let head = document.head
          let task = tasks[index].map { JSONValue(trusted: $0.bytes) }
          // Redaction is slow, so the size `.max` forces it off the event loop.
          BackgroundThread.offloadIfLarge(
            .max, on: loop, { TaskDocument.render(head, task, result, redactsValue: redactsValue) }, then: then)
        }
      }
    }
  }
}

/// The body of `GET /batches/{id}/tasks/{index}`: a task's state, its attempts, and the reason that it is waiting.
private struct TaskDocument {
  let batch: BatchRecord
  let index: Int
  /// Nil if the task is missing from the journal.
  let task: JournalTask?
  /// The fields of the task's result, or nil if it has no durable result.
  let result: [String: JSONValue]?
  /// The scheduler's view of the task: its state, its node and its reason for waiting. Nil once the batch has ended.
  let progress: TaskProgress?
  /// The task's position in the queue while it waits for its key's rate or concurrency limit.
  var position: QueuePosition?
  /// Set if an unresponsive node holds the right to run tasks of this task's key, which may explain the task's wait.
  let silentLease: SilentLease?
  let silentNode: SilentNode?
  /// Recent task durations for each key, from which the remaining wait is estimated.
  let recentDurations: KeyTally

  /// Builds the complete, redacted document from `head`, the task and the result.
  fileprivate static func render(_ head: [UInt8], _ task: JSONValue?, _ result: JSONValue?, redactsValue: Bool)
    -> [UInt8]
  {
    let task = task.map(RedactedTask.init)
    let redactor = task?.redactor ?? Redactor()
    var writer = JSONWriter()
    writer.object { object in
      redactor.document(JSONValue(trusted: head[...])).forEachMember { object.member($0.string, $1) }
      object.member("task", ifPresent: task?.document)
      object.member("result", ifPresent: result.map { redactor.document($0, keepsValue: !redactsValue) })
    }
    return writer.bytes
  }

  private var spec: TaskSpec? { task.flatMap { try? TaskSpec(JSONValue(trusted: $0.bytes)) } }

  /// The JSON object with all fields except `task` and `result`.
  fileprivate var head: [UInt8] {
    var writer = JSONWriter()
    // A task that has ended is reported as running until its result is durable.
    let visibleState = progress.map { $0.state.hasEnded ? TaskState.running : $0.state }
    let state = result?["status"]?.string ?? visibleState?.name ?? "queued"
    writer.object {
      $0.member("batch", batch.id.text)
      $0.member("index", index)
      if let id = task?.id { $0.member("id", raw: id) }
      $0.member("state", state)
      if let reason = progress?.waitingFor, result == nil {
        $0.member("waiting_for", reason.name)
        if let until = reason.until { $0.member("until", batch.timestamp(of: until).rfc3339) }
        if let position, reason == .limit { $0.object("limit") { write(position, into: &$0) } }
      }
      if let silentLease, result == nil { silentLease.write(name: spec?.key, into: &$0) }
      if result == nil { silentNode?.write(at: MonotonicClock.now, into: &$0) }
      $0.array("attempts") { writeAttempts(into: &$0) }
    }
    return writer.bytes
  }

  /// Writes the limit that delays the task, the number of tasks ahead of it, and the estimated wait.
  private func write(_ position: QueuePosition, into writer: inout JSONWriter) {
    let spec = spec
    writer.member("key", ifPresent: spec?.key)
    position.limit.write(into: &writer)
    writer.member("running", position.running)
    writer.member("ahead", position.ahead)
    // Estimate the wait from the rate limit, and from the concurrency limit and the typical task duration. The longer
    // estimate applies.
    let byRate = position.limit.ratePerSecond.map { Double(position.ahead) / $0 }
    let typicalDuration = spec?.key.flatMap {
      recentDurations.medianDuration(of: TaskKey($0.utf8), at: MonotonicClock.now)
    }
    let byConcurrency = position.limit.concurrency.map { slots in
      typicalDuration.map { Double(position.ahead) * $0 / Double(slots) }
    }
    // `byConcurrency` is nil without a concurrency limit. It is `.some(nil)` if there is such a limit but no typical
    // duration is known yet, in which case no estimate is written.
    guard byConcurrency != .some(nil), let longest = [byRate, byConcurrency ?? nil].compactMap(\.self).max() else {
      return
    }
    writer.member("eta_s", (longest * 10).rounded() / 10)
  }

  private func writeAttempts(into writer: inout JSONWriter) {
    for attempt in batch.attempts[index] {
      writer.object {
        $0.member("attempt", attempt.attempt)
        $0.member("node", attempt.node)
        $0.member("started_at", attempt.startedAt.rfc3339)
        $0.member("ended_at", attempt.endedAt.rfc3339)
        $0.member("error", attempt.error)
      }
    }
    if let result { writeFinalAttempt(result, into: &writer) } else { writeRunning(into: &writer) }
  }

  private func writeRunning(into writer: inout JSONWriter) {
    // A task that its node has not started does not count as an attempt yet.
    guard let progress, progress.state == .running, let node = progress.node, let sentAt = progress.sentAt else {
      return
    }
    writer.object {
      $0.member("attempt", progress.attempts + 1)
      $0.member("node", node)
      $0.member("sent_at", batch.timestamp(of: sentAt).rfc3339)
    }
    // A hedged task also runs on a second node.
    guard let second = progress.secondNode, let sentAt = progress.secondSentAt else { return }
    writer.object {
      $0.member("attempt", progress.attempts + 1)
      $0.member("node", second)
      $0.member("sent_at", batch.timestamp(of: sentAt).rfc3339)
    }
  }

  /// Writes the attempt that produced the result. Writes nothing for a task that never started on a node.
  private func writeFinalAttempt(_ result: [String: JSONValue], into writer: inout JSONWriter) {
    guard let node = result["node"]?.string, let duration = result["duration_ms"]?.double,
      let offset = TaskResult.startOffset(arrival: result["arrival_ms"], queued: result["queued_ms"])
    else { return }
    // The cap of 1e15 ms keeps an absurd value in a result from overflowing `Int64`.
    let start = batch.createdAt.milliseconds + Int64(min(offset, 1e15))
    writer.object {
      $0.member("attempt", result["attempts"]?.int ?? 1)
      $0.member("node", node)
      $0.member("started_at", Timestamp(milliseconds: start).rfc3339)
      $0.member("ended_at", Timestamp(milliseconds: start + Int64(min(duration, 1e15))).rfc3339)
      $0.member("duration_ms", duration)
      $0.member("error", ifPresent: result["error"])
    }
  }
}
