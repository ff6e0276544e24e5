internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// Runs the `GraceMachine` of one shard, and the extensions of its tasks, on the event loop's timers.
///
/// Guarded by: the task pool's event loop.
final class ShardGrace {
  /// The coordinator process that last requested the shard's results.
  private(set) var reader: (sender: ShardSender, process: MemberProcessID?)
  private var machine: GraceMachine
  private let pool: TaskPool
  private var timer: LoopTimer?
  /// The tasks that have an extension, by its length.
  private var extended: [Duration: [TaskRecord]] = [:]
  /// A coordinator that inherits the shard waits for this extension.
  private var longestExtension = Duration.zero
  private var extensionTimers: [LoopTimer] = []
  private let perform: (GraceMachine.Verdict) -> Void

  init(
    _ grace: Duration, reader: (ShardSender, MemberProcessID?), pool: TaskPool,
    perform: @escaping (GraceMachine.Verdict) -> Void
  ) {
    machine = GraceMachine(grace: grace)
    self.reader = reader
    self.pool = pool
    self.perform = perform
  }

  /// Whether the grace period is running.
  var isWaiting: Bool { machine.deadline != nil }
  /// When the last task stops if the outage lasts.
  var stopTime: Instant? { machine.stopTime(extendedBy: longestExtension) }
  var needsEvidence: Bool { machine.needsEvidence }

  /// - Parameter unfinished: the shard's unfinished tasks.
  func detached(_ unfinished: some Sequence<TaskRecord>) {
    let timeouts = unfinished.lazy.compactMap(\.checkedTask).filter { !$0.isRepeatable }.map(\.timeout)
    longestExtension = GraceLimits.extension(forTimeout: timeouts.max() ?? .zero)
    machine.detached(at: pool.loop.now)
    schedule()
  }

  func coordinatorIsGone() { machine.coordinatorIsGone() }

  /// - Parameter hasTasksAtStake: whether the shard has unfinished tasks that could end `unknown`.
  /// - Returns: whether the attachment is on probation.
  func attached(_ resumption: ShardResumption, hasTasksAtStake: Bool) -> Bool {
    // A new process has inherited the shard, and waits for the extension as long as it gets no response.
    let isOnProbation = hasTasksAtStake && resumption.sender.token == reader.sender.token
    reader = (resumption.sender, resumption.process)
    cancel()
    machine.attached(isOnProbation: isOnProbation, at: pool.loop.now)
    schedule()
    return isOnProbation
  }

  /// Stops each of the tasks at the end of its extension, unless a coordinator attaches first.
  func extend(_ records: some Sequence<TaskRecord>) {
    extended = Dictionary(grouping: records) { GraceLimits.extension(forTimeout: $0.checkedTask?.timeout) }
    scheduleExtensions()
  }

  func cancelExtensions() { extend([]) }

  func resumed(after stall: Stall, isAttached: Bool) {
    machine.resumed(after: stall, isAttached: isAttached, at: pool.loop.now)
    schedule()
    scheduleExtensions()
  }

  func cancel() {
    timer.take()?.cancel()
    cancelExtensions()
  }

  private func scheduleExtensions() {
    for timer in extensionTimers { timer.cancel() }
    extensionTimers = extended.compactMap { length, records in
      machine.stopTime(extendedBy: length).map { pool.loop.schedule(at: $0) { [pool] in pool.evict(records, .all) } }
    }
  }

  private func schedule() {
    timer?.cancel()
    timer = machine.deadline.map { deadline in
      pool.loop.schedule(at: deadline) { [weak self] in
        guard let self, let verdict = machine.wake(at: deadline) else { return }
        perform(verdict)
      }
    }
  }
}
