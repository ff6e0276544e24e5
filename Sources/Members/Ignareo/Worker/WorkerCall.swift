internal import JSON
internal import Messages
internal import Synchronization

/// How a worker's pool has dealt with one attempt at a task.
enum WorkerOutcome: Sendable {
  case answered(WorkerSuccess)
  case failed(TaskFailure)
  /// The task was told to stop. `message` says what it waited for.
  case stopped(mayHaveTakenEffect: Bool, message: String)
  /// No process has received it, because a `Retry-After` has paused its key.
  case paused
}

/// One attempt at a task, as its worker's pool sees it, and the suspension of the task that waits for it.
///
/// Guarded by: the thread of the pool's loop; once it is over, the task that waited for it.
final class WorkerCall: @unchecked Sendable {
  typealias Continuation = UnsafeContinuation<WorkerOutcome, Never>

  enum State {
    case new
    /// Told to stop before it came here.
    case stopped
    /// In the pool's queue, at this place.
    case waiting(Continuation, place: Int)
    /// Waits for its rate limit: at the gate, or at this index behind the call that does.
    case parked(Continuation, index: Int?)
    case held(Continuation, by: WorkerProcess, isStopped: Bool)
    case over
  }

  let arguments: JSONValue
  let claim = StartClaim()
  private(set) var state = State.new
  /// How many processes ended without having read it.
  private(set) var returns = 0
  /// Paces the hand-over to a process; nil without a rate limit.
  var ticket: GateTicket?
  /// Nil for a task that no coordinator sent.
  var gateContext: GateContext?
  /// Called when one of its requests begins to wait for a permit, and when it stops.
  var noteWait: ((Bool) -> Void)?
  /// For the log; nil for a task that no coordinator sent.
  var origin: (batch: String, index: UInt32)?
  /// The secrets that must not appear in what it prints.
  var masks: [SecretMask] = []
  /// Nil unless it is for `PythonPrograms`.
  var program: PythonProgram?
  /// Its id in the process that holds it.
  private(set) var id = 0
  /// The process's output and fingerprint for `WorkerReport`, and the traceback of an interrupted call.
  var output = OutputTail()
  var source: String?
  var diagnostics: [UInt8]?
  /// Called when a process first has it.
  private var whenHeld: (() -> Void)?
  /// The continuation already orders the two threads, but the thread sanitizer misses that if it is resumed before its
  /// task has suspended.
  private let handOver = Atomic(false)

  init(_ arguments: JSONValue, whenHeld: @escaping () -> Void = {}) {
    (self.arguments, self.whenHeld) = (arguments, whenHeld)
  }

  private var continuation: Continuation? {
    switch state {
    case .waiting(let continuation, _), .parked(let continuation, _), .held(let continuation, _, _): continuation
    case .new, .stopped, .over: nil
    }
  }

  var isStopped: Bool {
    if case .held(_, _, true) = state { true } else { false }
  }

  func wait(_ continuation: Continuation, at place: Int) { state = .waiting(continuation, place: place) }

  /// Back into the queue: the process that held it has ended without having read it.
  func wait(againAt place: Int) {
    guard let continuation else { preconditionFailure("a call came back in the state \(state)") }
    returns += 1
    state = .waiting(continuation, place: place)
  }

  func park(at index: Int?) { if let continuation { state = .parked(continuation, index: index) } }

  func hold(by process: WorkerProcess, id: Int) {
    guard let continuation else { preconditionFailure("a call was given away in the state \(state)") }
    state = .held(continuation, by: process, isStopped: false)
    self.id = id
    whenHeld?()
    whenHeld = nil
  }

  /// Its batch has been changed.
  func change(to context: GateContext) {
    gateContext = context
    if case .held(_, let process, _) = state { process.permits.change(id, to: context) }
  }

  func masked(_ line: String) -> String { masks.reduce(line) { $1.text($0, mayBeTruncated: true) } }

  func markStopped() {
    switch state {
    case .new: state = .stopped
    case .held(let continuation, let process, _): state = .held(continuation, by: process, isStopped: true)
    case .stopped, .waiting, .parked, .over: break
    }
  }

  func finish(_ outcome: WorkerOutcome) {
    let continuation = self.continuation
    state = .over
    handOver.store(true, ordering: .releasing)
    continuation?.resume(returning: outcome)
  }

  /// The task that waited calls this before it reads what the pool has written.
  func acquire() { _ = handOver.load(ordering: .acquiring) }
}
