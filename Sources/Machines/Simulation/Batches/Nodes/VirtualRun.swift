import Clockwork
import Gate
import Messages

/// One attempt on a virtual node.
///
/// A class, because every step of the attempt changes it.
final class VirtualRun {
  /// What the attempt does next. The order is that of a real node; the steps from `admitRequest` to `receive` repeat
  /// for each request.
  enum Step {
    case admitTask, takeProcess
    case admitRequest, resolve, takeConnection, connect, start, receive
    /// For a task that makes no requests.
    case work
    case finish
  }

  /// How an attempt ends if nothing comes between.
  enum Ending {
    case ok
    case error(AttemptError)
    /// Its first request reaches the host, and times out without a response.
    case hang(AttemptError)
    /// The node finds that it cannot begin the task.
    case unbegun(AttemptError)
    /// The node's process ends with it.
    case nodeDown

    var acts: Bool {
      switch self {
      case .ok, .hang, .nodeDown: true
      case .error(let error): error.mayHaveActed
      case .unbegun: false
      }
    }
  }

  /// A claim at the gate, as `GateTicket` keeps it.
  struct Ticket {
    let claim: Claim
    var hasStarted = false
    var isStarting = false
    var startGrantedAt: Instant?
    var leniency = 1
  }

  let number: Int
  let node: Int
  /// By the name under which the node knows it.
  let shard: UUIDv7
  let batch: Int
  /// The coordinator that sent it, and that coordinator's identity.
  let seat: Int
  let owner: Int
  let index: Int
  let task: VirtualTask
  let arrivedAt: Instant

  var step = Step.admitTask
  var hold = HoldReason.capacity
  /// When it got a share of the node's capacity.
  var pickedUpAt: Instant?
  var beganAt: Instant?
  /// Nil until it begins.
  var ending: Ending?
  var hasActed = false
  /// How long the task works, or each of its responses takes.
  var serviceTime = Duration.zero
  /// Requests that have a response.
  var responses = 0
  var taskTicket: Ticket?
  var requestTicket: Ticket?

  init(
    number: Int, node: Int, shard: UUIDv7, owner: Int, batch: VirtualBatch, index: Int, arrivedAt: Instant
  ) {
    (self.number, self.node, self.shard, self.owner, self.index) = (number, node, shard, owner, index)
    (self.batch, seat, task, self.arrivedAt) = (batch.number, batch.seat, batch.tasks[index], arrivedAt)
  }

  var hasBegun: Bool { ending != nil }
  /// Of its current request.
  var host: UInt32 { task.route[responses] }
}

extension AttemptError {
  static func virtual(_ code: ErrorCode, retryable: Bool, acts: Bool, hasBegun: Bool = true) -> AttemptError {
    AttemptError(
      code: code, json: Array("{\"code\":\"\(code.rawValue)\"}".utf8)[...], isRetryable: retryable,
      mayHaveActed: acts, hasBegun: hasBegun)
  }
}
