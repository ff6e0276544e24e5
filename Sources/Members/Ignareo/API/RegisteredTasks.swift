internal import Clockwork
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// Tracks the tasks that one `POST /tasks` request has registered in the node's task pool, and sends the response. The
/// response lists the tasks' IDs or, with `?wait=`, their results.
///
/// This object holds the results until the client has read them, even if the pool evicts them. They count toward a
/// limit (`WaitingValues`) that all `?wait=` requests and WebSockets share. If that limit is exceeded and this request
/// holds the most bytes, it drops its results and responds with IDs only, or aborts a response that is already being
/// sent.
///
/// Guarded by: the task pool's event loop.
final class RegisteredTasks: ValueHolder, @unchecked Sendable {
  private enum Stage {
    /// More tasks may still be registered.
    case gathering
    /// Waiting for the tasks to finish, or for the `?wait=` timer to fire.
    case waiting(LoopTimer?)
    case answering
    case over
  }

  private let exchange: HTTPExchange
  private let pool: TaskPool
  private let values: WaitingValues
  private let wait: Duration?
  private var stage = Stage.gathering

  /// The number of tasks registered so far.
  private(set) var count = 0
  /// The tasks whose results the response will contain, or nil if it will contain only IDs.
  private var records: FIFO<TaskRecord>?
  private var unended = 0
  /// The bytes held by the finished tasks in `records`.
  private(set) var waitingBytes = 0
  private var identifiers: [UUIDv7] = []
  /// The size of `identifiers` above which the IDs of tasks that the pool has evicted are removed. This bounds memory,
  /// because a stream may submit more tasks than the pool retains.
  private var sweepAt = Limits.identifiersBeforeSweep
  private var lostResults = false
  private lazy var whenEnded: (TaskRecord) -> Void = { [weak self] in self?.ended($0) }

  /// - Parameter wait: how long to wait for results after the last task is registered, or nil to respond without
  ///   results.
  init(_ exchange: HTTPExchange, _ pool: TaskPool, _ values: WaitingValues, wait: Duration?) {
    (self.exchange, self.pool, self.values, self.wait) = (exchange, pool, values, wait)
    if wait != nil { records = FIFO() }
    exchange.onAbort { [self] in drop() }
  }

  /// Registers the tasks, a limited number per event loop iteration, and then responds. The pool must have capacity for
  /// all of them.
  func register(_ drafts: [CheckedTask]) {
    let room = Reservation(pool)
    // The caller has just checked the capacity, so the error can be ignored.
    try? room.grow(tasks: drafts.count, bytes: drafts.reduce(0) { $0 + $1.bytes })
    register(drafts[...], room)
  }

  private func register(_ drafts: ArraySlice<CheckedTask>, _ room: Reservation) {
    // A draining node exits when its last task finishes, so all remaining tasks must be registered at once.
    let part = pool.isDraining ? drafts : drafts.prefix(Limits.tasksPerTurn)
    let rest = drafts.dropFirst(part.count)
    room.shrink(tasks: rest.count, bytes: rest.reduce(0) { $0 + $1.bytes })
    add(pool.register(Array(part), by: exchange.caller?.name))
    guard !rest.isEmpty else { return answerOnceWanted() }
    pool.loop.execute { [self] in register(rest, room) }
  }

  /// Adds tasks that were registered in the current event loop iteration, so none of them has finished yet.
  func add(_ added: [TaskRecord]) {
    count += added.count
    guard records != nil else { return name(added.lazy.map(\.id)) }
    unended += added.count
    for record in added {
      record.whenEnded = whenEnded
      records?.append(record)
    }
  }

  private func name(_ added: some Sequence<UUIDv7>) {
    identifiers += added
    guard identifiers.count > sweepAt else { return }
    identifiers.removeAll { pool[$0] == nil }
    sweepAt = max(Limits.identifiersBeforeSweep, 2 * identifiers.count)
  }

  private func ended(_ record: TaskRecord) {
    guard records != nil else { return }
    unended -= 1
    hold(waitingBytes + record.waitingBytes)
    if case .waiting = stage, unended == 0 { answer(200) }
  }

  private func hold(_ bytes: Int) {
    let before = waitingBytes
    waitingBytes = bytes
    values.changed(self, from: before)
  }

  // MARK: Responding

  /// Called once all tasks are registered. Responds immediately or, with `?wait=`, when the tasks finish or the wait
  /// expires.
  func answerOnceWanted() {
    guard let wait, records != nil else { return answer(202) }
    if unended == 0 { return answer(200) }
    guard wait > .zero else { return answer(202) }
    stage = .waiting(pool.loop.schedule(after: wait) { [weak self] in self?.answer(202) })
  }

  /// Responds with an error, and lists the tasks that were registered before the error.
  func answer(_ problem: Problem) {
    var problem = problem
    guard count > 0 else { return finish { exchange.respond(problem) } }
    letGoOfResults()
    problem.title = "The stream was closed; \(count) of its tasks are registered"
    var headers: HTTPHeaders = ["Content-Type": "application/problem+json"]
    if let seconds = problem.retryAfter { headers.add("Retry-After", String(seconds)) }
    send(problem.status, headers) { object in
      problem.writeMembers(into: &object)
      object.member("registered", count)
    }
  }

  private func answer(_ status: Int) {
    let isPartial = records == nil && identifiers.count < count
    send(status, ["Content-Type": "application/json"]) { object in
      if isPartial { object.member("registered", count) }
      if lostResults { object.member("detail", Self.tooMuch) }
    }
  }

  private static let tooMuch =
    "The results of this request exceed the buffer that all clients of this node share; the retained ones are "
    + "at GET /tasks/{id}. Wait for fewer tasks at a time, or stream results from /socket."

  private func send(_ status: Int, _ headers: HTTPHeaders, _ members: (inout JSONWriter) -> Void) {
    if case .waiting(let timer) = stage { timer?.cancel() }
    stage = .answering
    var place = 0
    let answer = TaskAnswer(exchange, members) { [self] in
      if records != nil { return nextResult() }
      defer { place += 1 }
      return place < identifiers.count ? [Self.reference(identifiers[place])[...]] : nil
    }
    answer.send(status, headers) { [self] in finish {} }
  }

  private func nextResult() -> [ArraySlice<UInt8>]? {
    guard let record = records?.popFirst() else { return nil }
    record.whenEnded = nil
    if record.hasEnded { hold(waitingBytes - record.waitingBytes) }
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

  private func finish(_ last: () -> Void) {
    stage = .over
    letGoOfResults()
    last()
  }

  // MARK: Giving up

  /// Called when buffered results exceed the shared limit and this request holds the most bytes.
  func giveUp() {
    pool.log.warning("wait_too_large", ["peer": "\(exchange.peer)", "tasks": "\(count)", "bytes": "\(waitingBytes)"])
    switch stage {
    case .gathering:
      lostResults = true
      letGoOfResults()
    case .waiting:
      lostResults = true
      letGoOfResults()
      answer(202)
    case .answering:
      letGoOfResults()
      exchange.abort()
    case .over: break
    }
  }

  /// Drops the buffered results. The response then lists the remaining tasks by ID only.
  private func letGoOfResults() {
    guard var records else { return }
    self.records = nil
    var ids: [UUIDv7] = []
    while let record = records.popFirst() { ids.append(record.id) }
    name(ids)
    hold(0)
  }

  /// Cleans up after the client has disconnected.
  private func drop() {
    if case .waiting(let timer) = stage { timer?.cancel() }
    finish {}
    identifiers = []
  }
}
