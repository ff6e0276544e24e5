internal import Fetch
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Reads the NDJSON body of a shard, which is accepted or rejected as a whole, and reserves capacity for its tasks in
/// the node's task pool. Tasks that exceed the memory budget are returned to the coordinator unstarted, so that a shard
/// of any size makes progress.
///
/// Guarded by: the task pool's event loop.
final class ShardReader: LineConsumer {
  private let pool: TaskPool
  private let reservation: Reservation
  private let done: (ShardReader, Problem?) -> Void
  /// The tasks that have been read so far.
  @exclusivity(unchecked) private(set) var lines: [ShardedTask] = []
  /// The total size of the tasks for which capacity is reserved.
  private(set) var bytes = 0
  /// Whether the memory budget is exhausted, so that all further tasks are returned to the coordinator.
  private var isFull = false
  private weak var stream: LineStream?
  /// `taskReader.expandedBytes` (the size of the abbreviated tasks after expansion) when `consume` last yielded to the
  /// event loop.
  private var expandedBytesAtLastPause = 0
  /// The batch's changed priority and rate limits, if the shard includes them.
  private(set) var override: BatchOverride?
  private var secrets: ShardSecrets?
  /// The value that all tasks of the batch share, if the shard includes one.
  private var context: SharedContext?
  private let contexts: ContextCache
  @exclusivity(unchecked) private var taskReader: ShardedTaskReader
  private let caches: ShardBatch.Caches

  /// The batch-wide state for the shard's tasks.
  var batch: ShardBatch { ShardBatch(secrets: secrets, context: context, caches: caches) }

  /// - Parameter done: called once, after all lines are read or with the problem that stopped the reading. The reserved
  ///   capacity has been released by then.
  init(
    _ pool: TaskPool, contexts: ContextCache, compiler: FetchCompiler, caches: ShardBatch.Caches,
    done: @escaping (ShardReader, Problem?) -> Void
  ) {
    self.pool = pool
    self.contexts = contexts
    self.done = done
    taskReader = ShardedTaskReader(types: pool.types, compiler: compiler)
    self.caches = caches
    reservation = Reservation(pool)
  }

  /// Reads the request body. The sender must not idle, because other requests cannot use the capacity that is reserved
  /// for it.
  func read(_ exchange: HTTPExchange) {
    let stream = LineStream(exchange, limit: Limits.maxTaskBytes + Limits.maxEnvelopeBytes, consumer: self)
    self.stream = stream
    stream.read()
  }

  func consume(_ line: ArraySlice<UInt8>, number: Int) -> LineStream.Verdict {
    let verdict = add(line, number: number)
    // A variant (a task abbreviated to its URL and ID) can cost as much to parse as a whole task, so the bytes read do
    // not bound the work. Yields to the event loop once enough variants have been expanded.
    guard case .next = verdict, taskReader.expandedBytes - expandedBytesAtLastPause > Limits.expandedBytesPerTurn else {
      return verdict
    }
    expandedBytesAtLastPause = taskReader.expandedBytes
    pool.loop.schedule(after: .zero) { [stream] in stream?.resume() }
    return .pause
  }

  /// Parses one line, and reserves capacity for its task or marks the task to be returned.
  private func add(_ line: ArraySlice<UInt8>, number: Int) -> LineStream.Verdict {
    // The first task may be preceded by one line each for changed limits, secrets and the batch's shared value.
    if lines.isEmpty, override == nil, let first = BatchOverride(line: line) {
      override = first
      return .next
    }
    if lines.isEmpty, secrets == nil, let parsed = Secrets(line: line) {
      secrets = ShardSecrets(parsed)
      return .next
    }
    if lines.isEmpty, context == nil, let parsed = contexts.context(line: line, at: pool.loop.now) {
      context = parsed
      return .next
    }
    do throws(TaskFailure) {
      guard let task = try taskReader.read(line, secrets: secrets) else { return .next }
      lines.append(task)
    } catch {
      return .refuse(Self.refusal(number, error))
    }
    // The first task is accepted even over budget, so that every shard makes progress.
    isFull = isFull || lines.count > 1 && pool.isOverBudget
    guard !isFull else {
      lines[lines.count - 1].handBack()
      return .next
    }
    if case .success(let draft)? = lines.last?.draft {
      bytes += draft.bytes
      // Remembers the task's deduplication key, so that running tasks do not add the same task to the batch again.
      if let key = draft.prepared.onceKey { caches.receivedKeys.insert(key) }
    } else {
      bytes += line.count
    }
    do throws(PoolRefusal) {
      try reservation.grow(tasks: lines.count, bytes: bytes)
      return .next
    } catch {
      return .refuse(Problem(error))
    }
  }

  func problemForOversizedLine(line: Int) -> Problem { Self.refusal(line, CheckedTask.tooLarge) }

  func ended(_ problem: Problem?) {
    reservation.release()
    done(self, problem)
  }

  private static func refusal(_ line: Int, _ failure: TaskFailure) -> Problem {
    Problem(
      status: failure.code == .tooLarge ? 413 : 400, code: failure.code.rawValue,
      title: "Invalid line in the shard; nothing was accepted",
      detail: failure.message,
      errors: [Problem.ErrorDetail(line: line, pointer: failure.pointer, detail: failure.message)])
  }
}
