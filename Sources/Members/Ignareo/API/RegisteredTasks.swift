internal import Clockwork
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// Tracks the tasks that one `POST /tasks` request has registered in the node's task pool, and sends the response. The
/// response lists the tasks' IDs or, with `?wait=`, their results.
///
/// This object holds the results until the client has read them, even if the pool evicts them. They count toward a
/// limit (`WaitingValues`) that all `?wait=` requests and WebSockets share. If that limit is exceeded, the request that
/// holds the most bytes drops its results and responds with IDs only. If its response has already begun, it aborts.
///
/// Guarded by: the task pool's event loop.
final class RegisteredTasks: ValueHolder, @unchecked Sendable {
  private enum Stage {
    /// More tasks may still be registered.
    case gathering
    /// Waiting for the tasks to finish, or for the `?wait=` timer to fire.
    case waiting(LoopTimer?)
    case responding
    case finished
  }

  private let exchange: HTTPExchange
  private let pool: TaskPool
  private let valueBudget: WaitingValues
  private let wait: Duration?
  private var stage = Stage.gathering

  /// The number of tasks registered so far.
  private(set) var count = 0
  /// The tasks whose results the response will contain, or nil if it will contain only IDs.
  private var records: FIFO<TaskRecord>?
  private var unfinishedCount = 0
  /// The bytes held by the finished tasks in `records`.
  private(set) var waitingBytes = 0
  /// The task IDs that the response will list if `records` is nil.
  private var identifiers: [UUIDv7] = []
  /// The size of `identifiers` above which the IDs of tasks that the pool has evicted are removed. This bounds memory,
  /// because a stream may submit more tasks than the pool retains.
  private var sweepThreshold = Limits.identifiersBeforeSweep
  /// Whether the results were dropped because the shared limit was exceeded.
  private var hasDroppedResults = false
  /// The callback that each task in `records` calls when it finishes. All of them share this closure.
  private lazy var whenEnded: (TaskRecord) -> Void = { [weak self] in self?.taskEnded($0) }

  /// - Parameter wait: how long to wait for results after the last task is registered, or nil to respond without
  ///   results.
  init(_ exchange: HTTPExchange, _ pool: TaskPool, _ valueBudget: WaitingValues, wait: Duration?) {
    self.exchange = exchange
    self.pool = pool
    self.valueBudget = valueBudget
    self.wait = wait
    if wait != nil { records = FIFO() }
    exchange.onAbort { [self] in handleDisconnect() }
  }

  /// Registers the tasks, a limited number per event loop iteration, and then responds. The pool must have capacity for
  /// all of them.
  func register(_ tasks: [CheckedTask]) {
    let reservation = Reservation(pool)
    // The caller has just checked the capacity, so the error can be ignored.
    try? reservation.grow(tasks: tasks.count, bytes: tasks.reduce(0) { $0 + $1.bytes })
    register(tasks[...], reservation)
  }

  /// Registers the next part of the tasks, and schedules itself for the remainder. `reservation` holds the pool's
  /// capacity for the tasks that are not registered yet.
  private func register(_ tasks: ArraySlice<CheckedTask>, _ reservation: Reservation) {
    // A draining node exits when its last task finishes, so all remaining tasks must be registered at once.
    let part = pool.isDraining ? tasks : tasks.prefix(Limits.tasksPerTurn)
    let remaining = tasks.dropFirst(part.count)
    reservation.shrink(tasks: remaining.count, bytes: remaining.reduce(0) { $0 + $1.bytes })
    add(pool.register(Array(part), by: exchange.caller?.name))
    guard !remaining.isEmpty else { return respondWhenReady() }
    pool.loop.execute { [self] in register(remaining, reservation) }
  }

  /// Adds tasks that were registered in the current event loop iteration, so none of them has finished yet.
  func add(_ added: [TaskRecord]) {
    count += added.count
    guard records != nil else { return appendIdentifiers(added.lazy.map(\.id)) }
    unfinishedCount += added.count
    for record in added {
      record.whenEnded = whenEnded
      records?.append(record)
    }
  }

  private func appendIdentifiers(_ added: some Sequence<UUIDv7>) {
    identifiers += added
    guard identifiers.count > sweepThreshold else { return }
    identifiers.removeAll { pool[$0] == nil }
    sweepThreshold = max(Limits.identifiersBeforeSweep, 2 * identifiers.count)
  }

  private func taskEnded(_ record: TaskRecord) {
    guard records != nil else { return }
    unfinishedCount -= 1
    setBufferedBytes(waitingBytes + record.waitingBytes)
    if case .waiting = stage, unfinishedCount == 0 { respond(200) }
  }

  private func setBufferedBytes(_ bytes: Int) {
    let before = waitingBytes
    waitingBytes = bytes
    valueBudget.changed(self, from: before)
  }

  // MARK: Responding

  /// Called once all tasks are registered. Responds immediately or, with `?wait=`, when the tasks finish or the wait
  /// expires.
  func respondWhenReady() {
    guard let wait, records != nil else { return respond(202) }
    if unfinishedCount == 0 { return respond(200) }
    guard wait > .zero else { return respond(202) }
    stage = .waiting(pool.loop.schedule(after: wait) { [weak self] in self?.respond(202) })
  }

  /// Responds with an error, and lists the tasks that were registered before the error.
  func respond(_ problem: Problem) {
    var problem = problem
    guard count > 0 else { return finish { exchange.respond(problem) } }
    dropResults()
    problem.title = "The stream was closed; \(count) of its tasks are registered"
    var headers: HTTPHeaders = ["Content-Type": "application/problem+json"]
    if let seconds = problem.retryAfter { headers.add("Retry-After", String(seconds)) }
    send(problem.status, headers) { object in
      problem.writeMembers(into: &object)
      object.member("registered", count)
    }
  }

  private func respond(_ status: Int) {
    // The list lacks the IDs of tasks that the pool has evicted, so the response then also states the total.
    let isPartial = records == nil && identifiers.count < count
    send(status, ["Content-Type": "application/json"]) { object in
      if isPartial { object.member("registered", count) }
      if hasDroppedResults { object.member("detail", Self.resultsDroppedDetail) }
    }
  }

  private static let resultsDroppedDetail =
    "The results of this request exceed the buffer that all clients of this node share; the retained ones are "
    + "at GET /tasks/{id}. Wait for fewer tasks at a time, or stream results from /socket."

  /// Streams the response: the JSON members that `members` writes, and the list of results or IDs.
  private func send(_ status: Int, _ headers: HTTPHeaders, _ members: (inout JSONWriter) -> Void) {
    if case .waiting(let timer) = stage { timer?.cancel() }
    stage = .responding
    var index = 0
    let response = TaskListResponse(exchange, members) { [self] in
      if records != nil { return nextResult() }
      defer { index += 1 }
      return index < identifiers.count ? [Self.reference(identifiers[index])[...]] : nil
    }
    response.send(status, headers) { [self] in finish {} }
  }

  /// Removes the next task from `records`, and returns its JSON for the response.
  private func nextResult() -> [ArraySlice<UInt8>]? {
    guard let record = records?.popFirst() else { return nil }
    record.whenEnded = nil
    if record.hasEnded { setBufferedBytes(waitingBytes - record.waitingBytes) }
    return record.json
  }

  private static func reference(_ id: UUIDv7) -> [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("id", id.text)
      $0.member("href", TaskRecord.href(of: id))
    }
    return writer.bytes
  }

  private func finish(_ finalAction: () -> Void) {
    stage = .finished
    dropResults()
    finalAction()
  }

  // MARK: Giving up

  /// Called when buffered results exceed the shared limit and this request holds the most bytes.
  func dropSlowClient() {
    pool.log.warning("wait_too_large", ["peer": "\(exchange.peer)", "tasks": "\(count)", "bytes": "\(waitingBytes)"])
    switch stage {
    case .gathering:
      hasDroppedResults = true
      dropResults()
    case .waiting:
      hasDroppedResults = true
      dropResults()
      respond(202)
    case .responding:
      dropResults()
      exchange.abort()
    case .finished: break
    }
  }

  /// Drops the buffered results. The response then lists the remaining tasks by ID only.
  private func dropResults() {
    guard var records else { return }
    self.records = nil
    var ids: [UUIDv7] = []
    while let record = records.popFirst() { ids.append(record.id) }
    appendIdentifiers(ids)
    setBufferedBytes(0)
  }

  /// Cleans up after the client has disconnected.
  private func handleDisconnect() {
    if case .waiting(let timer) = stage { timer?.cancel() }
    finish {}
    identifiers = []
  }
}
