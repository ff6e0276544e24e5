internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// Reads the NDJSON body of one `POST /tasks` request. The stream has no size limit, and may idle for as long as its
/// connection is open. Each task is registered in the node's task pool as its line arrives. While the pool is full,
/// nothing more is read, so TCP slows the sender down.
///
/// An invalid line ends the stream. The tasks before that line stay registered, and the response reports their number.
///
/// Guarded by: the task pool's event loop.
final class TaskStream: LineTaker, RoomWaiter, @unchecked Sendable {
  private let pool: TaskPool
  private let exchange: HTTPExchange
  private let registered: RegisteredTasks
  private let whenOver: (TaskStream) -> Void
  private var lines: LineStream!
  /// Validates each line, and collects the errors.
  private var faults: TaskSubmission
  /// Tasks that fit into the pool, and are registered together within the current event loop iteration.
  private var batch: [CheckedTask] = []
  private var batchBytes = 0
  /// The task that is waiting for capacity in the pool.
  private var waiting: CheckedTask?
  /// Whether the pool has just offered its free capacity to this stream, which may then go ahead of other waiting
  /// streams.
  private var isServed = false

  init(
    _ exchange: HTTPExchange, _ pool: TaskPool, _ registered: RegisteredTasks,
    whenOver: @escaping (TaskStream) -> Void
  ) {
    (self.exchange, self.pool, self.registered, self.whenOver) = (exchange, pool, registered, whenOver)
    faults = TaskSubmission(types: pool.types)
    lines = LineStream(exchange, limit: Limits.taskBytes, taker: self)
  }

  func read() {
    // While the stream waits for capacity after its last line, only this callback detects that the client has
    // disconnected.
    exchange.onAbort { [weak self] in self?.lines.stop(Self.broken) }
    lines.read(mayRest: true)
  }

  /// Ends the stream because the node accepts no more tasks. Tasks that are already registered are not affected.
  func refuse(_ refusal: PoolRefusal) { lines.stop(Problem(refusal)) }

  // MARK: Lines

  func take(_ line: ArraySlice<UInt8>, number: Int) -> LineStream.Verdict {
    guard let draft = faults.read(line: number, line) else {
      register()
      return faults.isHopeless ? .refuse(faults.problem ?? Self.broken) : .next
    }
    // After an invalid line, later lines are read only to report their errors too.
    return faults.faults.isEmpty ? take(draft) : .next
  }

  private func take(_ draft: CheckedTask) -> LineStream.Verdict {
    do throws(PoolRefusal) {
      guard isServed || !pool.hasRoomWaiters else { return wait(with: draft) }
      try pool.checkRoom(tasks: batch.count + 1, bytes: batchBytes + draft.bytes)
      batch.append(draft)
      batchBytes += draft.bytes
      return .next
    } catch {
      register()
      return error == .draining ? .refuse(Problem(error)) : wait(with: draft)
    }
  }

  func tooLong(line: Int) -> Problem {
    register()
    faults.refuse(line: line, CheckedTask.tooLarge)
    return faults.problem ?? Self.broken
  }

  func pieceEnds() -> Problem? {
    register()
    return faults.problem
  }

  private func register() {
    guard !batch.isEmpty else { return }
    let drafts = batch
    (batch, batchBytes) = ([], 0)
    registered.add(pool.register(drafts, by: exchange.caller?.name))
  }

  // MARK: Waiting for capacity

  var neededBytes: Int { waiting?.bytes ?? 0 }

  private func wait(with draft: CheckedTask) -> LineStream.Verdict {
    waiting = draft
    pool.wait(forRoom: self)
    return .pause
  }

  func roomIsBack() {
    guard let draft = waiting else { return }
    waiting = nil
    isServed = true
    defer { isServed = false }
    switch take(draft) {
    case .next:
      register()
      lines.resume()
    case .pause: break
    case .refuse(let problem): lines.stop(problem)
    }
  }

  // MARK: Completion

  func ended(_ problem: Problem?) {
    waiting = nil
    pool.forget(roomWaiter: self)
    whenOver(self)
    guard exchange.isOpen else {
      return pool.log.info("stream_broken", ["peer": "\(exchange.peer)", "registered": "\(registered.count)"])
    }
    if let problem { registered.answer(problem) } else { registered.answerOnceWanted() }
  }

  private static let broken = Problem(HTTPError(status: 400, reason: "The stream was interrupted."))
}
