import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// Fills a retry, which is a new batch that reruns selected tasks of an earlier batch. It scans the earlier batch's
/// results in chunks, and `choice` (the request's filter) selects among them. It then reads the task of each selected
/// result from the journal, and copies it into `draft`, the new batch that is not committed yet.
///
/// Guarded by: the loop's thread, on which every step runs.
final class RetriedTasks: @unchecked Sendable {
  private let batch: BatchRecord
  private let choice: RetryChoice
  /// An explicit list of the tasks to retry. If set, it replaces `choice`.
  private let list: RetryList?
  private let draft: BatchDraft
  private let exchange: HTTPExchange
  /// The sequence number of the last result to consider.
  private let lastSeq: Int
  /// The sequence number of the last result that was read.
  private var seq = 0
  /// When results are read in task index order, the index of the next task.
  private var nextIndex = 0
  /// The indexes of selected tasks that are still to be read. They are read a few at a time, because each task may be
  /// as large as a megabyte.
  private var pendingIndexes: ArraySlice<Int> = []
  /// For a retry that must be safe, what the results of the tasks in `pendingIndexes` say about their effects.
  private var evidence: [Int: EffectEvidence] = [:]
  /// The selected tasks whose journal records are corrupt: their number and the first index.
  private var corruptTasks: (count: Int, first: Int)?
  /// How many of the results read so far have the status `unknown`, which means that the task may have taken effect.
  private var unknownCount = 0
  /// Maps the original task indexes to the new ones, so that the coordinator knows which tasks were retried. Nil once
  /// the indexes are too scattered to record.
  private var links: RetryLink.Builder? = RetryLink.Builder()
  private let checkCapacity: () -> Problem?
  private let done: (Problem?) -> Void

  /// - Parameters:
  ///   - checkCapacity: returns an error if there is no capacity for more tasks.
  ///   - done: called once, with an error if the new batch cannot be created.
  init(
    of batch: BatchRecord, _ choice: RetryChoice, _ list: RetryList?, for draft: BatchDraft, _ exchange: HTTPExchange,
    checkCapacity: @escaping () -> Problem?, _ done: @escaping (Problem?) -> Void
  ) {
    self.batch = batch
    self.choice = choice
    self.draft = draft
    self.exchange = exchange
    self.done = done
    self.checkCapacity = checkCapacity
    self.list = list
    pendingIndexes = list?.indexes[...] ?? []
    lastSeq = batch.resultCount
  }

  /// Starts or continues the copy. Each call performs one read, of selected tasks or else of more results.
  func readNext() {
    guard exchange.isOpen else { return done(.submitterLeft) }
    if let problem = checkCapacity() { return done(problem) }
    guard pendingIndexes.isEmpty else { return readTasks() }
    guard list == nil else { return finish() }
    guard !choice.isResendableOnly else { return readByIndex() }
    guard seq < lastSeq else { return finish() }
    batch.journal.readResults(after: seq, through: lastSeq, upTo: CoordinatorLimits.resultReadBytes) { [self] read in
      guard case .success(let lines) = read else { return done(.unreadable) }
      seq = lines.last?.seq ?? lastSeq
      selectTasks(from: lines)
    }
  }

  /// Reads the next results in task index order instead of completion order. This serves `?resendable=`, whose client
  /// matches the new tasks to the old ones by their order.
  private func readByIndex() {
    guard nextIndex < batch.total else { return finish() }
    let end = min(batch.total, nextIndex + batch.journal.resultsPerRead(of: CoordinatorLimits.resultReadBytes))
    batch.journal.readResults(of: nextIndex..<end, upTo: CoordinatorLimits.resultReadBytes) { [self] read in
      guard case .success(let (lines, next)) = read else { return done(.unreadable) }
      nextIndex = next
      selectTasks(from: lines.filter { $0.seq <= lastSeq })
    }
  }

  private func selectTasks(from lines: [ResultLine]) {
    unknownCount += lines.reduce(0) { $0 + ($1.status == .unknown ? 1 : 0) }
    let selected = lines.compactMap { line in choice.index(of: line).map { (index: $0, line: line) } }
    pendingIndexes = selected.map(\.index).sorted()[...]
    evidence = [:]
    if choice.mustBeSafe { for (index, line) in selected { evidence[index] = EffectEvidence(line) } }
    scheduleNextRead()
  }

  /// Copies the next few tasks of `pendingIndexes` into the draft. An explicit list may also amend them, for example
  /// with a new timeout.
  private func readTasks() {
    let indexes = Array(pendingIndexes.prefix(Self.tasksPerRead(of: batch)))
    pendingIndexes = pendingIndexes.dropFirst(indexes.count)
    batch.journal.readTasks(indexes) { [self] read in
      guard case .success(let tasks) = read else { return done(.unreadable) }
      for index in indexes {
        if let list {
          // The client matches the new tasks to its list by position, so skipping a task is not an option. Fail if a
          // listed task is lost, or was stored as invalid and never sent to a node.
          guard let task = tasks[index], !task.isInvalid else {
            return done(.badRequest("Task \(index) is invalid or lost, and cannot run again.", pointer: "/indexes"))
          }
          let bytes = list.amendment?.applied(to: JSONValue(trusted: task.bytes)).bytes ?? task.bytes
          add(bytes, from: task)
        } else if let task = tasks[index] {
          guard !task.isInvalid else { continue }
          if let evidence = evidence[index], case let json = JSONValue(trusted: task.bytes),
            evidence.isUnsafe(toRetry: json) || choice.doubt.covers(json)
          {
            return done(RetryRisk.refusal)
          }
          add(task.bytes, from: task)
        } else {
          corruptTasks = ((corruptTasks?.count ?? 0) + 1, corruptTasks?.first ?? index)
        }
      }
      guard !draft.tasks.shouldStop else { return done(draft.tasks.problem) }
      // Backpressure: if tasks are read faster than they are written, wait for the disk.
      if draft.journal.pendingBytes > JournalLimits.submissionBytes {
        draft.journal.makeTasksDurable { [self] in scheduleNextRead() }
      } else {
        scheduleNextRead()
      }
    }
  }

  /// How many of the batch's tasks to read at once: a byte budget divided by the average task size, with an upper
  /// limit. That limit, `pooledTasksAtOnce`, is borrowed from another bulk read of task inputs.
  static func tasksPerRead(of batch: BatchRecord) -> Int {
    let logBytes = batch.journal.engine.end(of: batch.journal.tasks)
    return min(
      max(1, CoordinatorLimits.inputBytesPerStep * max(1, batch.total) / max(1, logBytes)),
      CoordinatorLimits.pooledTasksAtOnce)
  }

  private func add(_ task: ArraySlice<UInt8>, from original: JournalTask) {
    let index = original.index
    let target = draft.total
    draft.tasks.add(draft.tasks.reader(task).map { $0.joining(original.scope) }, line: index)
    // Link the old index to the new one, unless the draft rejected the task.
    if draft.total > target, links?.add(index, of: batch.id, as: target) == false { links = nil }
  }

  /// Ends the copy, with an error if there is nothing to retry. Records any lost tasks in the new batch, because the
  /// client expects all selected tasks to be retried.
  private func finish() {
    if let corruptTasks {
      batch.journal.onLostTasks(batch.id, corruptTasks.count, corruptTasks.first)
      draft.journal.missingTasksMessage =
        "\(corruptTasks.count) of the tasks to retry are lost: their journal records in batch "
        + "\(batch.id.text) are corrupt, starting with task \(corruptTasks.first)"
    }
    guard draft.tasks.count == 0, list == nil else { return inheritHistory() }
    done(
      .nothingToRetry(
        choice, draft.journal.missingTasksMessage, unknown: choice.statuses.contains(.unknown) ? 0 : unknownCount))
  }

  /// Copies the state that a retry inherits, such as deduplication keys and uploaded code, to the new batch.
  private func inheritHistory() {
    if let problem = draft.tasks.problem { return done(problem) }
    draft.retryLinks = links?.links ?? []
    draft.inheritHistory(of: draft.ancestor ?? batch, amendment: list?.amendment, done)
  }

  private func scheduleNextRead() { exchange.loop.execute { self.readNext() } }
}

extension Problem {
  /// Ends an operation whose client has disconnected. No client ever receives this error.
  static let submitterLeft = Problem(
    status: 400, code: "bad_request", title: "The client disconnected", detail: "Nothing was stored.")

  /// - Parameters:
  ///   - missing: a message about selected tasks whose records are corrupt. It replaces the usual explanation.
  ///   - unknown: how many tasks ended as `unknown` and were not selected.
  fileprivate static func nothingToRetry(_ choice: RetryChoice, _ missing: String?, unknown: Int) -> Problem {
    let others =
      unknown == 0
      ? "?status=, ?code= and ?host= select other tasks; GET /batches/{id}/errors shows what failed."
      : "\(unknown) ended as unknown and may have taken effect; ?status=unknown retries them."
    let removed = choice.removedByQueue
    let queue = removed == 0 ? "" : "Its queue has retried or discarded \(removed) of its tasks. "
    let again = choice.hasSkipped ? " With ?new=false, retried tasks are sent once more." : ""
    return Problem(
      status: 409, code: "nothing_to_retry", title: "There is nothing to retry",
      detail: missing ?? "So far no task of this batch ended as \(choice.text). \(queue)\(others)\(again)")
  }
}
