import Batch
import Clockwork
import JSON
import Loop
import Messages
import Net

/// Builds one batch's tasks from pools, which are collections of input values (items). `PoolMachine` assigns one item
/// from each source pool to each task.
///
/// The feeder works in steps of bounded size, called rounds. A round reads some assigned items, fills in the batch's
/// task template, and passes the tasks to the batch's intake, which writes them to the journal. The same journal record
/// also marks the items as taken.
///
/// Guarded by: the loop's thread.
final class PoolFeeder: @unchecked Sendable {
  /// The batch also retains this feeder. That cycle is broken when the batch ends.
  private let batch: BatchRecord
  private let pools: PoolRegistry
  /// The template that items are filled into to make a task. Nil if this release cannot parse the stored template.
  private let template: TaskTemplate?
  /// The source pools, in the template's order. An element is nil if that pool's log cannot be read.
  let sources: [PoolRecord?]
  /// Assigned items that have not become tasks yet. Each element is for one task, and has one item from each source.
  private var assignedItems: [[ItemUse]] = []
  /// The number of tasks that are being written to the journal.
  private var inFlightTaskCount = 0
  /// The maximum number of tasks built in one round. It shrinks when items are large.
  private var maxTasksPerRound = CoordinatorLimits.pooledTasksAtOnce
  /// Whether a round is running. Rounds must not overlap, because each one works on the first elements of
  /// `assignedItems`.
  private var isRunning = false
  /// How many times the assigned items were returned to their pools. A round discards the items that it has read if
  /// this count changed in the meantime.
  private var returnCount = 0
  /// Whether the batch must be closed to new tasks. If closing fails, a later round retries it.
  private var shouldClose = false
  /// The outcomes of tasks that failed without side effects, and when their items return to the pools. The return is
  /// delayed, because the outage that failed one task would probably fail the next one too.
  private var delayedReturns: [(due: Instant, ends: [(index: Int, end: ItemOutcome)])] = []
  private var backoffTimer: LoopTimer?

  init(_ batch: BatchRecord, _ template: TaskTemplate?, _ sources: [PoolRecord?], _ pools: PoolRegistry) {
    self.batch = batch
    self.template = template
    self.sources = sources
    self.pools = pools
    batch.intake?.onStopped = { [weak self] in self?.stop() }
  }

  var id: UUIDv7 { batch.id }

  /// The number of additional tasks that may be built. The limit keeps nodes supplied without creating a large backlog.
  var capacity: Int {
    guard let waiting = pools.waitingTasks(of: batch.id) else { return 0 }
    return max(0, CoordinatorLimits.maxWaitingPooledTasks - waiting - assignedItems.count - inFlightTaskCount)
  }

  /// Whether a round should start, because items are waiting to become tasks or the batch still has to be closed.
  var hasWork: Bool { !isRunning && (!assignedItems.isEmpty || shouldClose && batch.intake?.state == .open) }

  /// The names of the source pools that currently have no item for this batch.
  var emptyPoolNames: [String] { pools.emptyPoolNames(of: batch.id) }

  /// Adds the items that `PoolMachine` has assigned to the batch's next tasks, and requests a round.
  func add(_ tasks: [[ItemUse]]) {
    assignedItems += tasks
    pools.enqueue(self)
  }

  /// Closes the batch to new tasks, because its pools can supply no more.
  func close() {
    shouldClose = true
    // If the journal cannot record the closing, retry later.
    batch.intake?.close { [weak self] problem in if problem != nil { self?.pools.enqueueLater() } }
  }

  /// Called when the results of these tasks are durable. Items of tasks that failed without side effects return to
  /// their pools after a backoff.
  func tasksEnded(_ outcomes: [(index: Int, end: ItemOutcome)]) {
    let failed = outcomes.filter { $0.end == .failed }
    guard !failed.isEmpty, batch.intake?.state == .open else { return pools.feed(.ended(batch.id, outcomes)) }
    if failed.count < outcomes.count { pools.feed(.ended(batch.id, outcomes.filter { $0.end != .failed })) }
    delayedReturns.append((pools.loop.now + pools.itemBackoff, failed))
    scheduleBackoffTimer()
  }

  /// Sets the timer that returns the items in `delayedReturns` to their pools when they are due.
  private func scheduleBackoffTimer() {
    guard backoffTimer == nil, let first = delayedReturns.first else { return }
    backoffTimer = pools.loop.schedule(at: first.due) { [weak self] in
      guard let self else { return }
      backoffTimer = nil
      let now = pools.loop.now
      while let first = delayedReturns.first, first.due <= now {
        delayedReturns.removeFirst()
        pools.feed(.ended(batch.id, first.ends))
      }
      scheduleBackoffTimer()
    }
  }

  /// Returns all delayed items to their pools immediately, because this batch will not retry them.
  func endBackoff() {
    backoffTimer?.cancel()
    backoffTimer = nil
    let outcomes = delayedReturns.flatMap(\.ends)
    delayedReturns = []
    if !outcomes.isEmpty { pools.feed(.ended(batch.id, outcomes)) }
  }

  /// Called when tasks are durable. They have consecutive indexes starting at `first`, and hold the given items.
  func tasksCommitted(_ tasks: [[ItemUse]], first: Int) { pools.feed(.tasksCommitted(batch.id, first: first, tasks)) }

  /// Called when the batch has ended. Unregisters this feeder.
  func end() { pools.ended(self) }

  /// Called when the batch stops accepting tasks.
  private func stop() {
    endBackoff()
    if batch.intake?.state == .closed { shouldClose = true }
    pools.feed(.stopped(batch.id))
    returnAssignedItems()
  }

  /// Returns the assigned items that have not become tasks to their pools.
  func returnAssignedItems() {
    guard !assignedItems.isEmpty else { return }
    returnCount += 1
    let tasks = assignedItems
    assignedItems = []
    pools.feed(.tasksRolledBack(batch.id, tasks))
  }

  // MARK: One round

  /// Runs one round, and then calls `done` so that another batch's feeder can run.
  func run(_ done: @escaping () -> Void) {
    guard !isRunning else { return done() }
    isRunning = true
    runRound { [self] mayContinue in
      isRunning = false
      if mayContinue, hasWork { pools.enqueue(self) } else if hasWork { pools.enqueueLater() }
      done()
    }
  }

  /// Performs the work of one round: reads the next assigned items and builds their tasks. If no items are assigned and
  /// `shouldClose` is set, closes the batch instead.
  ///
  /// - Parameter done: called with whether the next round may start immediately.
  private func runRound(_ done: @escaping (_ mayContinue: Bool) -> Void) {
    guard let intake = batch.intake, intake.state == .open else {
      returnAssignedItems()
      return done(true)
    }
    guard let template else {
      returnAssignedItems()
      if shouldClose { close() }
      return done(false)
    }
    guard pools.hasCapacity else { return done(false) }
    guard !assignedItems.isEmpty else {
      if shouldClose { close() }
      return done(false)
    }
    let returnCountAtStart = returnCount
    read(Array(assignedItems.prefix(maxTasksPerRound)), []) { [self] tasks, itemsBySource in
      // Give up if the items cannot be read right now, or if the feeder was stopped during the read.
      guard let itemsBySource, returnCountAtStart == returnCount, intake.state == .open else { return done(false) }
      buildTasks(tasks, template, itemsBySource, done)
    }
  }

  /// Reads the items for the tasks in `tasks`, one source at a time. `itemsBySource` accumulates each source's items by
  /// number.
  ///
  /// - Parameter then: receives the tasks that were covered (fewer than `tasks` if the items are large) and their
  ///   items. The items are nil if a read failed.
  private func read(
    _ tasks: [[ItemUse]], _ itemsBySource: [[Int: ArraySlice<UInt8>]],
    _ then: @escaping ([[ItemUse]], [[Int: ArraySlice<UInt8>]]?) -> Void
  ) {
    guard itemsBySource.count < sources.count else { return then(tasks, itemsBySource) }
    let sourceIndex = itemsBySource.count
    guard let source = sources[sourceIndex] else { return read(tasks, itemsBySource + [[:]], then) }
    let numbers = Set(tasks.map { Int($0[sourceIndex].item) }).sorted()
    // A single task must be read in full, however large its items are.
    let limit = tasks.count == 1 ? Int.max : CoordinatorLimits.inputBytesPerStep
    source.journal.read(numbers, upTo: limit) { [self] read in
      // A failed read does not lose the items. They stay assigned until the next round.
      guard case .success(let (items, isCut)) = read else { return then(tasks, nil) }
      if isCut {
        // The items exceed the byte limit, so start again with far fewer tasks.
        maxTasksPerRound = max(1, tasks.count / 16)
        return self.read(Array(tasks.prefix(maxTasksPerRound)), [], then)
      }
      self.read(tasks, itemsBySource + [items], then)
    }
  }

  /// Builds tasks from the items that were read, and submits them to the batch's intake.
  private func buildTasks(
    _ tasks: [[ItemUse]], _ template: TaskTemplate, _ itemsBySource: [[Int: ArraySlice<UInt8>]],
    _ done: @escaping (Bool) -> Void
  ) {
    var builder = TaskOfferBuilder(template)
    for uses in tasks {
      builder.add(uses, zip(uses, itemsBySource).map { use, items in items[Int(use.item)] }, sources)
      if builder.bytes >= CoordinatorLimits.taskBytesPerTurn { break }
    }
    // Let the round size grow back after large items have reduced it.
    maxTasksPerRound = min(CoordinatorLimits.pooledTasksAtOnce, maxTasksPerRound * 2)
    let builtTasks = Array(tasks.prefix(builder.offer.count))
    assignedItems.removeFirst(builtTasks.count)
    inFlightTaskCount = builtTasks.count
    builder.offer.takenItems = builtTasks
    batch.intake?.add(builder.offer) { [self] problem in
      inFlightTaskCount = 0
      if problem != nil { handleRejection(builtTasks) }
      done(problem == nil)
    }
  }

  /// Takes back the items of tasks that the intake did not store, so that a later round can retry them.
  private func handleRejection(_ tasks: [[ItemUse]]) {
    assignedItems = tasks + assignedItems
    guard batch.intake?.state == .open else { return returnAssignedItems() }
    // Retrying is pointless if the batch has reached its maximum number of tasks.
    if batch.journal.taskCount + tasks.count > TaskTable.maxCount { close() }
  }
}

/// Builds tasks from items, and collects them in a `TaskOffer` (a group of tasks to add to a batch).
private struct TaskOfferBuilder {
  let template: TaskTemplate
  var offer = TaskOffer()
  /// The size of the items and tasks processed so far, by which the feeder limits the work of one round.
  private(set) var bytes = 0

  init(_ template: TaskTemplate) { self.template = template }

  /// Adds one task. If its items are lost or do not fit the template, the task is added as already failed.
  ///
  /// - Parameter items: one item from each source. An element is nil if that item cannot be read.
  mutating func add(_ uses: [ItemUse], _ items: [ArraySlice<UInt8>?], _ sources: [PoolRecord?]) {
    // Count the bytes even if the items do not produce a valid task.
    bytes += items.reduce(0) { $0 + ($1?.count ?? 0) }
    func name(_ sourceIndex: Int) -> String {
      "item \(uses[sourceIndex].item) of pool \(sources[sourceIndex]?.name ?? "?")"
    }
    if let lost = items.firstIndex(where: { $0 == nil }) {
      return appendFailedTask(.failure(.internal, message: "the journal has lost \(name(lost)); add it again"))
    }
    do throws(TaskTemplate.Refusal) {
      append(try template.spec(of: items.compactMap { $0.map { JSONValue(trusted: $0) } }))
    } catch {
      let itemNames = error.source.map(name) ?? uses.indices.map(name).joined(separator: ", ")
      appendFailedTask(.failure(.badArguments, message: "\(error.message) (\(itemNames))"))
    }
  }

  /// - Parameter refusal: if set, the task is never run, and fails with this error.
  private mutating func append(_ spec: TaskSpec, refusal: TaskEnd.Detail? = nil) {
    offer.append(spec, refusal: refusal)
    bytes += spec.bytes.count + CoordinatorLimits.bufferedTaskOverheadBytes
  }

  private mutating func appendFailedTask(_ reason: TaskEnd.Detail) { append(template.refusedTaskStub, refusal: reason) }
}
