internal import Clockwork

/// A task record's links to its neighbors in a `TaskList`.
struct TaskListLinks {
  // Guarded by: the event loop of the node's `TaskPool`. The dictionary in `TaskRegistry` owns every linked record, and
  // a record is unlinked before it is removed from that dictionary.
  unowned(unsafe) var previous: TaskRecord?
  unowned(unsafe) var next: TaskRecord?
}

/// An intrusive doubly linked list of task records, which can remove any record in O(1).
struct TaskList {
  // Guarded by: the pool's event loop. The references stay valid for the same reason as those in `TaskListLinks`.
  private(set) unowned(unsafe) var first: TaskRecord?
  private(set) unowned(unsafe) var last: TaskRecord?
  private(set) var count = 0
  private let field: Field

  /// Selects which of a record's two pairs of links the list uses: the pair for the list of its state, or the pair for
  /// the list of all tasks.
  enum Field { case state, registry }

  init(_ field: Field) { self.field = field }

  mutating func append(_ record: TaskRecord) {
    record[field].previous = last
    if let last { last[field].next = record } else { first = record }
    last = record
    count += 1
  }

  mutating func remove(_ record: TaskRecord) {
    let links = record[field]
    if let previous = links.previous { previous[field].next = links.next } else { first = links.next }
    if let next = links.next { next[field].previous = links.previous } else { last = links.previous }
    record[field] = TaskListLinks()
    count -= 1
  }

  /// Returns up to `limit` matching records, newest first.
  func newest(_ limit: Int, where isWanted: (TaskRecord) -> Bool = { _ in true }) -> [TaskRecord] {
    var matches: [TaskRecord] = []
    var record = last
    while let current = record, matches.count < limit {
      if isWanted(current) { matches.append(current) }
      record = current[field].previous
    }
    return matches
  }
}

extension TaskRecord {
  fileprivate subscript(field: TaskList.Field) -> TaskListLinks {
    get { field == .state ? stateLinks : registryLinks }
    set { if field == .state { stateLinks = newValue } else { registryLinks = newValue } }
  }
}

/// All tasks of a node's `TaskPool`, indexed by ID, by state and by age. The number of tasks in a state is the length
/// of that state's list, so there is no separate counter that could drift.
struct TaskRegistry {
  /// Identifies the list for a task's state. `heldBack` covers tasks that wait because of backpressure from their
  /// coordinator, or for a limit, a connection or a worker process.
  enum Category: Int, CaseIterable { case queued, backingOff, heldBack, running, ok, error, cancelled }

  private var records: [UUIDv7: TaskRecord] = [:]
  /// All tasks, in registration order.
  private var allTasks = TaskList(.registry)
  private var lists = Category.allCases.map { _ in TaskList(.state) }

  subscript(id: UUIDv7) -> TaskRecord? { records[id] }
  subscript(category: Category) -> TaskList { lists[category.rawValue] }

  mutating func insert(_ record: TaskRecord) {
    records[record.id] = record
    allTasks.append(record)
    lists[record.category.rawValue].append(record)
  }

  mutating func move(_ record: TaskRecord, to state: TaskRecord.State) {
    lists[record.category.rawValue].remove(record)
    record.state = state
    lists[record.category.rawValue].append(record)
  }

  mutating func remove(_ record: TaskRecord) {
    lists[record.category.rawValue].remove(record)
    allTasks.remove(record)
    records[record.id] = nil
  }

  func newest(_ limit: Int) -> [TaskRecord] { allTasks.newest(limit) }

  /// The number of tasks that are registered but not running yet, for any reason.
  var queued: Int { self[.queued].count + self[.backingOff].count + self[.heldBack].count }
  var running: Int { self[.running].count }
  /// The number of finished tasks whose results are retained.
  var retained: Int { self[.ok].count + self[.error].count + self[.cancelled].count }

  /// The retained task that ended first.
  var oldestRetained: TaskRecord? {
    [self[.ok].first, self[.error].first, self[.cancelled].first].compactMap { $0 }
      .min { $0.endedAt < $1.endedAt }
  }

  /// Every task that has not ended.
  var unfinished: [TaskRecord] {
    [Category.queued, .backingOff, .heldBack, .running].flatMap { self[$0].newest(.max) }
  }
}

extension TaskRecord {
  var category: TaskRegistry.Category {
    switch state {
    case .queued: .queued
    case .backingOff: .backingOff
    case .heldBack, .waitingToStart: .heldBack
    case .running, .stopping: .running
    case .ended(let result):
      switch result.outcome {
      case .ok: .ok
      case .error: .error
      case .cancelled: .cancelled
      }
    }
  }

  fileprivate var endedAt: Instant {
    if case .ended(let result) = state { result.endedAt } else { .distantFuture }
  }
}
