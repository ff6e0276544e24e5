import Clockwork
import Gate
import Messages

/// One attempt on a simulated node. The attempt "acts" when it has an external side effect, such as a request that
/// reaches a host.
///
/// This is a class because every step of the attempt mutates it.
final class VirtualRun {
  /// What the attempt does next. The order is that of a real node; the steps from `admitRequest` to `receive` repeat
  /// for each request. The `admit` steps and `start` wait for the node's limiter. The `take` steps wait for a worker
  /// process or a connection.
  enum Step {
    case admitTask, takeProcess
    case admitRequest, resolve, takeConnection, connect, start, receive
    /// For a task that makes no requests.
    case work
    case finish
  }

  /// The outcome of the attempt, unless it is interrupted.
  enum Ending {
    case ok
    case error(AttemptError)
    /// The first request reaches the host, and times out without a response.
    case hang(AttemptError)
    /// The node finds that it cannot begin the task.
    case unbegun(AttemptError)
    /// The attempt crashes the node's process.
    case nodeDown

    var acts: Bool {
      switch self {
      case .ok, .hang, .nodeDown: true
      case .error(let error): error.mayHaveActed
      case .unbegun: false
      }
    }
  }

  /// Tracks a task or request at the gate (the node's rate and concurrency limiter), like `GateTicket` in production.
  /// After admission, the ticket also needs the gate's permission to start.
  struct Ticket {
    /// The gate's entry for the task or request.
    let claim: Claim
    var hasStarted = false
    /// Whether the ticket is waiting for permission to start.
    var isStarting = false
    var startGrantedAt: Instant?
    /// Multiplies the time for which a permission to start stays valid. Doubles with each permission.
    var validityFactor = 1
  }

  /// Unique within the simulation, and increasing in order of arrival.
  let number: Int
  let node: Int
  /// The ID by which the node knows the attempt's shard.
  let shard: UUIDv7
  let batch: Int
  /// The index of the coordinator that sent the attempt.
  let seat: Int
  /// That coordinator's identity, by which nodes recognize it across restarts.
  let owner: Int
  /// The task's index in its batch.
  let index: Int
  let task: VirtualTask
  let arrivedAt: Instant

  var step = Step.admitTask
  /// The wait reason that the node reports until the attempt begins.
  var holdReason = HoldReason.capacity
  /// When the attempt left the node's queue and started to count against its capacity.
  var pickedUpAt: Instant?
  var beganAt: Instant?
  /// Nil until the attempt begins.
  var ending: Ending?
  var hasActed = false
  /// The duration of the task's work or, if the task makes requests, of each response.
  var serviceTime = Duration.zero
  /// The number of responses received so far, not counting the final one. This is also the current request's index in
  /// `task.route`, which lists the host of each request.
  var responseCount = 0
  var taskTicket: Ticket?
  var requestTicket: Ticket?

  init(
    number: Int, node: Int, shard: UUIDv7, owner: Int, batch: VirtualBatch, index: Int, arrivedAt: Instant
  ) {
    self.number = number
    self.node = node
    self.shard = shard
    self.owner = owner
    self.index = index
    self.batch = batch.number
    seat = batch.seat
    task = batch.tasks[index]
    self.arrivedAt = arrivedAt
  }

  var hasBegun: Bool { ending != nil }
  /// The host of the current request.
  var host: UInt32 { task.route[responseCount] }
}

extension AttemptError {
  static func virtual(_ code: ErrorCode, retryable: Bool, acts: Bool, hasBegun: Bool = true) -> AttemptError {
    AttemptError(
      code: code, json: Array("{\"code\":\"\(code.rawValue)\"}".utf8)[...], isRetryable: retryable,
      mayHaveActed: acts, hasBegun: hasBegun)
  }
}
