import Batch
import Clockwork
import JSON
import Loop
import Messages
import Net

/// Builds one batch's tasks from pools, which are collections of input values (items). `PoolMachine` assigns one item
/// from each source pool to each task. In each round, the feeder reads some assigned items, fills in the batch's task
/// template, and passes the tasks to the batch's intake, which writes them to the journal. The same journal record also
/// marks the items as taken.
///
/// Guarded by: the loop's thread.
final class PoolFeeder: @unchecked Sendable {
  /// The batch also retains this feeder. That cycle is broken when the batch ends.
  private let batch: BatchRecord
  private let book: PoolBook
  /// Nil if this release cannot parse the batch's stored template.
  private let template: TaskTemplate?
  /// The source pools, in the template's order. An element is nil if that pool's log cannot be read.
  let sources: [PoolRecord?]
  /// Assigned items that have not become tasks yet. Each element is for one task, and has one item from each source.
  private var takes: [[ItemUse]] = []
  /// The number of tasks that are being written to the journal.
  private var underWay = 0
  /// The maximum number of tasks built in one round. It shrinks when items are large.
  private var atOnce = CoordinatorLimits.pooledTasksAtOnce
  /// Whether a round is running. Rounds must not overlap, because each one works on the first elements of `takes`.
  private var isRunning = false
  /// How many times the assigned items were returned to their pools. A round discards the items that it has read if
  /// this count changed in the meantime.
  private var returns = 0
  private var wantsClosing = false
  /// The outcomes of tasks that failed without side effects, and when their items return to the pools. The return is
  /// delayed, because the outage that failed one task would probably fail the next one too.
  private var resting: [(due: Instant, ends: [(index: Int, end: ItemOutcome)])] = []
  private var restTimer: LoopTimer?

  init(_ batch: BatchRecord, _ template: TaskTemplate?, _ sources: [PoolRecord?], _ book: PoolBook) {
    (self.batch, self.template, self.sources, self.book) = (batch, template, sources, book)
    batch.intake?.onStopped = { [weak self] in self?.stop() }
  }

  var id: UUIDv7 { batch.id }

  /// The number of additional tasks that may be built. The limit keeps nodes supplied without creating a large backlog.
  var room: Int {
    guard let waiting = book.waitingTasks(of: batch.id) else { return 0 }
    return max(0, CoordinatorLimits.pooledTasksWaiting - waiting - takes.count - underWay)
  }

  var hasWork: Bool { !isRunning && (!takes.isEmpty || wantsClosing && batch.intake?.state == .open) }

  /// The names of the source pools that currently have no item for this batch.
  var missing: [String] { book.missing(of: batch.id) }

  /// Adds the items that the machine has assigned to the batch's next tasks.
  func add(_ tasks: [[ItemUse]]) {
    takes += tasks
    book.queue(self)
  }

  /// Closes the batch to new tasks, because its pools can supply no more.
  func close() {
    wantsClosing = true
    // If the journal cannot record the closing, retry later.
    batch.intake?.close { [weak self] problem in if problem != nil { self?.book.queueLater() } }
  }

  /// Called when the results of these tasks are durable. Items of tasks that failed without side effects return to
  /// their pools after a backoff.
  func ended(_ ends: [(index: Int, end: ItemOutcome)]) {
    let failed = ends.filter { $0.end == .failed }
    guard !failed.isEmpty, batch.intake?.state == .open else { return book.feed(.ended(batch.id, ends)) }
    if failed.count < ends.count { book.feed(.ended(batch.id, ends.filter { $0.end != .failed })) }
    resting.append((book.loop.now + book.itemRest, failed))
    awaitRest()
  }

  private func awaitRest() {
    guard restTimer == nil, let first = resting.first else { return }
    restTimer = book.loop.schedule(at: first.due) { [weak self] in
      guard let self else { return }
      restTimer = nil
      let now = book.loop.now
      while let first = resting.first, first.due <= now {
        resting.removeFirst()
        book.feed(.ended(batch.id, first.ends))
      }
      awaitRest()
    }
  }

  /// Returns all delayed items to their pools immediately, because this batch will not retry them.
  func endRest() {
    restTimer?.cancel()
    restTimer = nil
    let ends = resting.flatMap(\.ends)
    resting = []
    if !ends.isEmpty { book.feed(.ended(batch.id, ends)) }
  }

  /// Called when tasks are durable. They have consecutive indexes starting at `first`, and hold the given items.
  func made(_ tasks: [[ItemUse]], first: Int) { book.feed(.tasksCommitted(batch.id, first: first, tasks)) }

  func end() { book.ended(self) }

  private func stop() {
    endRest()
    if batch.intake?.state == .closed { wantsClosing = true }
    book.feed(.stopped(batch.id))
    giveBack()
  }

  /// Returns the assigned items that have not become tasks to their pools.
  func giveBack() {
    guard !takes.isEmpty else { return }
    returns += 1
    let tasks = takes
    takes = []
    book.feed(.tasksRolledBack(batch.id, tasks))
  }

  // MARK: One round

  /// Runs one round, and then calls `done` so that another batch's feeder can run.
  func run(_ done: @escaping () -> Void) {
    guard !isRunning else { return done() }
    isRunning = true
    begin { [self] goesOn in
      isRunning = false
      if goesOn, hasWork { book.queue(self) } else if hasWork { book.queueLater() }
      done()
    }
  }

  /// - Parameter done: called with whether the next round may start immediately.
  private func begin(_ done: @escaping (_ goesOn: Bool) -> Void) {
    guard let intake = batch.intake, intake.state == .open else {
      giveBack()
      return done(true)
    }
    guard let template else {
      giveBack()
      if wantsClosing { close() }
      return done(false)
    }
    guard book.hasRoom else { return done(false) }
    guard !takes.isEmpty else {
      if wantsClosing { close() }
      return done(false)
    }
    let before = returns
    read(Array(takes.prefix(atOnce)), []) { [self] part, found in
      // Give up if the items cannot be read right now, or if the feeder was stopped during the read.
      guard let found, before == returns, intake.state == .open else { return done(false) }
      make(part, template, found, done)
    }
  }

  /// Reads the items for the tasks in `part`, one source at a time. `found` accumulates each source's items by number.
  ///
  /// - Parameter then: receives the tasks that were covered (fewer than `part` if the items are large) and their items.
  ///   The items are nil if a read failed.
  private func read(
    _ part: [[ItemUse]], _ found: [[Int: ArraySlice<UInt8>]],
    _ then: @escaping ([[ItemUse]], [[Int: ArraySlice<UInt8>]]?) -> Void
  ) {
    guard found.count < sources.count else { return then(part, found) }
    let place = found.count
    guard let source = sources[place] else { return read(part, found + [[:]], then) }
    let numbers = Set(part.map { Int($0[place].item) }).sorted()
    let limit = part.count == 1 ? Int.max : CoordinatorLimits.pooledBytes
    source.journal.read(numbers, upTo: limit) { [self] read in
      // A failed read does not lose the items. They stay assigned until the next round.
      guard case .success(let (items, isCut)) = read else { return then(part, nil) }
      if isCut {
        atOnce = max(1, part.count / 16)
        return self.read(Array(part.prefix(atOnce)), [], then)
      }
      self.read(part, found + [items], then)
    }
  }

  private func make(
    _ part: [[ItemUse]], _ template: TaskTemplate, _ found: [[Int: ArraySlice<UInt8>]],
    _ done: @escaping (Bool) -> Void
  ) {
    var making = Making(template)
    for uses in part {
      making.add(uses, zip(uses, found).map { use, items in items[Int(use.item)] }, sources)
      if making.bytes >= CoordinatorLimits.taskBytesPerTurn { break }
    }
    atOnce = min(CoordinatorLimits.pooledTasksAtOnce, atOnce * 2)
    let made = Array(part.prefix(making.offer.count))
    takes.removeFirst(made.count)
    underWay = made.count
    making.offer.takenItems = made
    batch.intake?.add(making.offer) { [self] problem in
      underWay = 0
      if problem != nil { wasRefused(made) }
      done(problem == nil)
    }
  }

  private func wasRefused(_ tasks: [[ItemUse]]) {
    takes = tasks + takes
    guard batch.intake?.state == .open else { return giveBack() }
    if batch.journal.taskCount + tasks.count > TaskTable.maxCount { close() }
  }
}

/// Builds tasks from items, and collects them in a `TaskOffer` (a group of tasks to add to a batch).
private struct Making {
  let template: TaskTemplate
  var offer = TaskOffer()
  private(set) var bytes = 0

  init(_ template: TaskTemplate) { self.template = template }

  /// Adds one task. If its items are lost or do not fit the template, the task is added as already failed.
  ///
  /// - Parameter items: one item from each source. An element is nil if that item cannot be read.
  mutating func add(_ uses: [ItemUse], _ items: [ArraySlice<UInt8>?], _ sources: [PoolRecord?]) {
    // Count the bytes even if the items do not produce a valid task.
    bytes += items.reduce(0) { $0 + ($1?.count ?? 0) }
    func name(_ place: Int) -> String { "item \(uses[place].item) of pool \(sources[place]?.name ?? "?")" }
    if let lost = items.firstIndex(where: { $0 == nil }) {
      return refuse(.failure(.internal, message: "the journal has lost \(name(lost)); add it again"))
    }
    do throws(TaskTemplate.Refusal) {
      append(try template.spec(of: items.compactMap { $0.map { JSONValue(trusted: $0) } }))
    } catch {
      let which = error.source.map(name) ?? uses.indices.map(name).joined(separator: ", ")
      refuse(.failure(.badArguments, message: "\(error.message) (\(which))"))
    }
  }

  private mutating func append(_ spec: TaskSpec, refusal: TaskEnd.Detail? = nil) {
    offer.append(spec, refusal: refusal)
    bytes += spec.bytes.count + CoordinatorLimits.gatheredTaskBytes
  }

  private mutating func refuse(_ why: TaskEnd.Detail) { append(template.refusedTaskStub, refusal: why) }
}
