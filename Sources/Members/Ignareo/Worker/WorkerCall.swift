internal import JSON
internal import Messages
internal import Synchronization

/// The outcome of one attempt in a worker pool (the external processes that run one task type).
enum WorkerOutcome: Sendable {
  case succeeded(WorkerSuccess)
  case failed(TaskFailure)
  /// The attempt was cancelled or timed out. `message` describes the state that the attempt was in.
  case stopped(mayHaveTakenEffect: Bool, message: String)
  /// No process received the call, because a `Retry-After` has paused all tasks with the same rate-limit key (usually
  /// the host), or because the node has just woken from a stall.
  case paused
}

/// One attempt of a task in a worker pool, including the continuation of the Swift task that awaits the outcome.
///
/// A call waits in the pool's queue until a process is free. If the task has a rate limit, the call also needs
/// permission from the gate, which is the node's rate and concurrency limiter. The call is then sent to a process, and
/// finishes when that process responds or exits.
///
/// Guarded by: the thread of the pool's loop until the call finishes, and the awaiting Swift task afterward.
final class WorkerCall: @unchecked Sendable {
  typealias Continuation = UnsafeContinuation<WorkerOutcome, Never>

  enum State {
    case new
    /// Stopped before the pool received it.
    case stopped
    /// In the pool's queue, at the given index.
    case waiting(Continuation, index: Int)
    /// Waiting for its rate limit. Of the calls with the same limit, only the first waits at the gate, and its `index`
    /// is nil. The others wait in a separate queue for that limit, at `index`.
    case parked(Continuation, index: Int?)
    /// Sent to a process, which has not responded yet.
    case held(Continuation, by: WorkerProcess, isStopped: Bool)
    case finished
  }

  let arguments: JSONValue
  /// Decides whether the call starts here or is given up. A coordinator may take back a task that has not started, to
  /// run it on another node. The claim lets either that request or the start succeed, but never both.
  let claim = StartClaim()
  private(set) var state = State.new
  /// The number of processes that exited without reading this call.
  private(set) var requeueCount = 0
  /// The call's request to the gate for permission to start. Nil if the task has no rate limit.
  var ticket: GateTicket?
  /// The gate and the limits that apply to the task. Nil unless a coordinator sent the task.
  var gateContext: GateContext?
  /// Called with true when one of the task's HTTP requests starts waiting for the gate's permission, and with false
  /// when that wait ends.
  var onPermitWait: ((Bool) -> Void)?
  /// Reads the attempt's `isStalled`.
  var isStalled: () -> Bool = { false }
  /// Nil unless a coordinator sent the task, and it is not repeatable.
  var shardWorkers: ShardWorkers?
  /// Identifies the task in the log. Nil unless a coordinator sent the task.
  var origin: (batch: String, index: UInt32)?
  /// The secrets that the arguments may contain.
  var masks: [SecretMask] = []
  /// The uploaded Python program to run. Nil unless the call is submitted to `PythonPrograms`.
  var program: PythonProgram?
  /// The ID under which the call was sent to its process.
  private(set) var id = 0
  /// The last lines that the task has printed.
  var output = OutputTail()
  /// A fingerprint of the code of the process that responded.
  var source: String?
  /// JSON with the traceback of an interrupted call.
  var diagnostics: [UInt8]?
  /// Called the first time that the call is sent to a process.
  private var onFirstDispatch: (() -> Void)?
  /// Exists only for the thread sanitizer. The continuation already synchronizes the two threads, but the sanitizer
  /// misses this if the continuation is resumed before its task has suspended.
  private let handOver = Atomic(false)

  init(_ arguments: JSONValue, onFirstDispatch: @escaping () -> Void = {}) {
    self.arguments = arguments
    self.onFirstDispatch = onFirstDispatch
  }

  private var continuation: Continuation? {
    switch state {
    case .waiting(let continuation, _), .parked(let continuation, _), .held(let continuation, _, _): continuation
    case .new, .stopped, .finished: nil
    }
  }

  /// Whether the call was cancelled or timed out after it was sent to a process, and has not finished yet.
  var isStopped: Bool {
    if case .held(_, _, true) = state { true } else { false }
  }

  /// Marks the call as queued at the given index.
  func wait(_ continuation: Continuation, at index: Int) { state = .waiting(continuation, index: index) }

  /// Marks the call as queued again, after its process exited without reading it.
  func wait(againAt index: Int) {
    guard let continuation else { preconditionFailure("a call came back in the state \(state)") }
    requeueCount += 1
    state = .waiting(continuation, index: index)
  }

  /// Marks the call as waiting for its rate limit. See `State.parked` for the meaning of `index`.
  func park(at index: Int?) { if let continuation { state = .parked(continuation, index: index) } }

  /// Marks the call as sent to `process` under the given ID.
  func hold(by process: WorkerProcess, id: Int) {
    guard let continuation else { preconditionFailure("a call was given away in the state \(state)") }
    state = .held(continuation, by: process, isStopped: false)
    self.id = id
    onFirstDispatch?()
    onFirstDispatch = nil
  }

  /// Applies the new limits after the task's batch has been modified.
  func change(to context: GateContext) {
    gateContext = context
    if case .held(_, let process, _) = state { process.permits.change(id, to: context) }
  }

  /// Returns a line of the task's output with its secrets redacted.
  func masked(_ line: String) -> String { masks.reduce(line) { $1.text($0, mayBeTruncated: true) } }

  /// Records a cancellation or timeout. A waiting or parked call is unchanged, because the pool finishes it directly.
  func markStopped() {
    switch state {
    case .new: state = .stopped
    case .held(let continuation, let process, _): state = .held(continuation, by: process, isStopped: true)
    case .stopped, .waiting, .parked, .finished: break
    }
  }

  func finish(_ outcome: WorkerOutcome) {
    let continuation = self.continuation
    state = .finished
    handOver.store(true, ordering: .releasing)
    continuation?.resume(returning: outcome)
  }

  /// The awaiting Swift task must call this before reading properties that the pool has written.
  func acquire() { _ = handOver.load(ordering: .acquiring) }
}
