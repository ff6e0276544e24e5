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
final class TaskStream: LineConsumer, CapacityWaiter, @unchecked Sendable {
  private let pool: TaskPool
  private let exchange: HTTPExchange
  private let registeredTasks: RegisteredTasks
  private let onFinished: (TaskStream) -> Void
  private var lineStream: LineStream!
  /// Validates each line, and collects the errors.
  private var validator: TaskSubmission
  /// Tasks that fit into the pool, and are registered together within the current event loop iteration.
  private var pendingTasks: [CheckedTask] = []
  private var pendingBytes = 0
  /// The task that is waiting for capacity in the pool.
  private var blockedTask: CheckedTask?
  /// Whether the pool has just offered its free capacity to this stream, which may then go ahead of other waiting
  /// streams.
  private var hasPriority = false

  init(
    _ exchange: HTTPExchange, _ pool: TaskPool, _ registeredTasks: RegisteredTasks,
    onFinished: @escaping (TaskStream) -> Void
  ) {
    self.exchange = exchange
    self.pool = pool
    self.registeredTasks = registeredTasks
    self.onFinished = onFinished
    validator = TaskSubmission(pool.directTaskRules)
    lineStream = LineStream(exchange, limit: Limits.maxTaskBytes, consumer: self)
  }

  func read() {
    // While the stream waits for capacity after its last line, only this callback detects that the client has
    // disconnected.
    exchange.onAbort { [weak self] in self?.lineStream.stop(Self.interrupted) }
    lineStream.read(mayIdle: true)
  }

  /// Ends the stream because the node accepts no more tasks. Tasks that are already registered are not affected.
  func refuse(_ refusal: PoolRefusal) { lineStream.stop(Problem(refusal)) }

  // MARK: Lines

  func consume(_ line: ArraySlice<UInt8>, number: Int) -> LineStream.Verdict {
    guard let task = validator.read(line: number, line) else {
      registerPendingTasks()
      return validator.shouldStop ? .refuse(validator.problem ?? Self.interrupted) : .next
    }
    // After an invalid line, later lines are read only to report their errors too.
    return validator.errors.isEmpty ? admit(task) : .next
  }

  /// Queues a valid task for registration, or pauses the stream until the pool has capacity for the task.
  private func admit(_ task: CheckedTask) -> LineStream.Verdict {
    do throws(PoolRefusal) {
      guard hasPriority || !pool.hasCapacityWaiters else { return wait(with: task) }
      try pool.checkCapacity(tasks: pendingTasks.count + 1, bytes: pendingBytes + task.bytes)
      pendingTasks.append(task)
      pendingBytes += task.bytes
      return .next
    } catch {
      registerPendingTasks()
      return error == .draining ? .refuse(Problem(error)) : wait(with: task)
    }
  }

  func problemForOversizedLine(line: Int) -> Problem {
    registerPendingTasks()
    validator.refuse(line: line, CheckedTask.tooLarge)
    return validator.problem ?? Self.interrupted
  }

  func chunkEnded() -> Problem? {
    registerPendingTasks()
    return validator.problem
  }

  private func registerPendingTasks() {
    guard !pendingTasks.isEmpty else { return }
    let tasks = pendingTasks
    pendingTasks = []
    pendingBytes = 0
    registeredTasks.add(pool.register(tasks, by: exchange.caller?.name))
  }

  // MARK: Waiting for capacity

  /// The capacity in bytes that the blocked task needs.
  var neededBytes: Int { blockedTask?.bytes ?? 0 }

  private func wait(with task: CheckedTask) -> LineStream.Verdict {
    blockedTask = task
    pool.wait(forCapacity: self)
    return .pause
  }

  /// Called by the pool when it is this stream's turn. Retries the blocked task, and resumes reading if it fits.
  func capacityMayBeAvailable() {
    guard let task = blockedTask else { return }
    blockedTask = nil
    hasPriority = true
    defer { hasPriority = false }
    switch admit(task) {
    case .next:
      registerPendingTasks()
      lineStream.resume()
    case .pause: break
    case .refuse(let problem): lineStream.stop(problem)
    }
  }

  // MARK: Completion

  func ended(_ problem: Problem?) {
    blockedTask = nil
    pool.forget(capacityWaiter: self)
    onFinished(self)
    guard exchange.isOpen else {
      return pool.log.info("stream_broken", ["peer": "\(exchange.peer)", "registered": "\(registeredTasks.count)"])
    }
    if let problem { registeredTasks.respond(problem) } else { registeredTasks.respondWhenReady() }
  }

  private static let interrupted = Problem(HTTPError(status: 400, reason: "The stream was interrupted."))
}
