import Batch
import Clockwork
import JSON
import Messages
import Net

/// A batch that is being submitted: its tasks go straight into the journal.
///
/// Guarded by: the loop's thread.
final class BatchDraft {
  let id: UUIDv7
  let journal: BatchJournal
  private(set) lazy var tasks = TaskDraft { [unowned self] in append($0) }
  @exclusivity(unchecked) private var table = TaskTable()
  /// Tasks that were dropped for their `once` key.
  private(set) var duplicates = 0
  var name: String?
  var callbackURL: String?
  /// The story that it belongs to, where its submission does not say.
  var trace: TraceParent?
  /// Whose tasks run once more, and which.
  var retry: BatchManifest.Retry?
  var retryLinks: [RetryLink] = []
  /// Its `stop_after`, and the changes to the batch whose tasks run once more.
  var change = BatchChange()
  var secrets = Secrets()
  /// The batch that `?inherit=` names.
  var ancestor: BatchRecord?
  /// The name of the pool that gets the values of its results.
  var resultsTo: String?
  /// What its tasks are made of; nil where they are submitted.
  var joining: (template: JSONValue, take: [String])? { didSet { tasks.mayBeEmpty = joining != nil } }
  /// Whether more tasks may come later; then it may begin without any.
  var isOpen = false { didSet { tasks.mayBeEmpty = isOpen } }

  init(id: UUIDv7, journal: BatchJournal) { (self.id, self.journal) = (id, journal) }

  /// Without duplicates.
  var total: Int { tasks.count - duplicates }

  private func append(_ task: TaskSpec) {
    if journal.appendTask(task) { table.append(task) } else { duplicates += 1 }
  }

  /// Copies another batch's once keys, context and code. Call it after the last task, whose own key may be among them.
  func inheritHistory(of batch: BatchRecord?, amendment: TaskAmendment? = nil, _ done: @escaping (Problem?) -> Void) {
    guard let batch, batch.hasHistory else { return done(nil) }
    var history = GrowthHistory()
    LogWalk(batch.journal.engine, batch.journal.tasks) { [journal] record, _ in
      if let inherited = history.take(record) { journal.inherit(inherited) }
    }.start { [journal] isWhole in
      guard isWhole else { return done(.unreadable) }
      for record in history.finish(amendment: amendment) { journal.inherit(record) }
      done(nil)
    }
  }

  /// The draft then no longer holds the table: it is large, and the scheduler changes it.
  func takeTable(isOpen: Bool) -> TaskTable {
    table.isOpen = isOpen
    return exchange(&table, with: TaskTable())
  }
}
