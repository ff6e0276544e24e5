import Batch
import Clockwork
import JSON
import Messages
import Net

/// A batch that is still being submitted. Its tasks are written to the journal as they arrive.
///
/// A task's optional `once` key deduplicates it within the batch. A retry is a new batch that reruns tasks of an
/// earlier batch.
///
/// Guarded by: the loop's thread.
final class BatchDraft {
  let id: UUIDv7
  let journal: BatchJournal
  private(set) lazy var tasks = TaskDraft { [unowned self] in append($0) }
  /// The scheduler's compact table of the tasks so far.
  @exclusivity(unchecked) private var table = TaskTable()
  /// The number of tasks that were dropped because their `once` key was already used.
  private(set) var duplicates = 0
  var options = BatchOptions() {
    didSet {
      tasks.defaults = options.defaults
      tasks.mayBeEmpty = options.isOpen || poolJoin != nil
      change.stopAfter = options.stopAfter ?? change.stopAfter
    }
  }
  /// Nil if the submission has no idempotency key.
  var reservation: IdempotencyKeys.Reservation?
  /// The W3C trace context to use if the submission has none.
  var trace: TraceParent?
  /// For a retry, the earlier batch and the selection of its tasks.
  var retry: BatchManifest.Retry?
  /// Maps tasks of earlier batches to the tasks of this batch that retry them.
  var retryLinks: [RetryLink] = []
  /// The initial setting overrides: the submission's `stop_after` or, for a retry, the changes made to the earlier
  /// batch.
  var change = BatchChange()
  /// The batch that `?inherit=` names. `inheritHistory` copies its state.
  var ancestor: BatchRecord?
  /// The task template, and in `take` the names of the pools whose items fill it in. Nil if the client submits the
  /// tasks directly.
  var poolJoin: (template: JSONValue, take: [String])? {
    didSet { tasks.mayBeEmpty = options.isOpen || poolJoin != nil }
  }

  init(id: UUIDv7, journal: BatchJournal) {
    self.id = id
    self.journal = journal
  }

  /// The number of tasks, excluding duplicates.
  var total: Int { tasks.count - duplicates }

  private func append(_ task: TaskSpec) {
    if journal.appendTask(task) { table.append(task) } else { duplicates += 1 }
  }

  /// Copies another batch's `once` keys, context (a JSON value shared by all tasks) and uploaded code. Call this after
  /// the last task is added, because a task whose own key was already copied would be dropped as a duplicate.
  ///
  /// - Parameter amendment: changes to how the retried tasks run, such as a new timeout or proxy.
  func inheritHistory(of batch: BatchRecord?, amendment: TaskAmendment? = nil, _ done: @escaping (Problem?) -> Void) {
    guard let batch, batch.hasHistory else { return done(nil) }
    var history = GrowthHistory()
    LogWalk(batch.journal.engine, batch.journal.tasks) { [journal] record, _ in
      if let inherited = history.consume(record) { journal.inherit(inherited) }
    }.start { [journal] isComplete in
      guard isComplete else { return done(.unreadable) }
      for record in history.finish(amendment: amendment) { journal.inherit(record) }
      done(nil)
    }
  }

  /// Moves the task table out of the draft. The table is large and the scheduler mutates it, so a second reference
  /// would force a copy.
  func takeTable(isOpen: Bool) -> TaskTable {
    table.isOpen = isOpen
    return exchange(&table, with: TaskTable())
  }
}
