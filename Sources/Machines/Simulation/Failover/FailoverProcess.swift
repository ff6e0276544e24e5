import Batch
import Clockwork
import Messages

/// One coordinator process: the production machines, and the directory that it has opened.
final class FailoverProcess {
  enum Event {
    case fence(Fence.Input)
    case dispatch(DispatchMachine.Input)
    case journal(JournalMachine.Input)
    /// On a shard's exchange.
    case heard(ShardID, exchange: Int, ShardNews)
    case synced(JournalMachine.Commit, bytes: Int)
    case termStored(JournalTerm)
    /// It polls the nodes' loads and leases.
    case tick
  }

  struct Batch {
    let total: Int
    var doubt: BatchDoubt?
    let isInherited: Bool
  }

  let number: Int
  /// By node. They are constant, so that messages stay in order.
  let latencies: [Duration]
  var data: DataDirectory
  var fence: Fence
  var dispatch: DispatchMachine
  var journal = JournalMachine()
  /// Those that have not ended.
  var batches: [UUIDv7: Batch] = [:]
  var admitted: Set<Int> = []
  var exchanges: [ShardID: Int] = [:]
  var lastExchange = 0
  /// Commits that the fence waits for.
  var pausing = 0
  /// Requests to `/claims` that the network may still lose.
  var lossesLeft = 2
  /// With `ignoresDeposed`, the epoch that it sends instead of its own.
  var bid: Int?

  var isAlive = true
  /// Events that wait for the process to run again; nil unless it is frozen.
  var backlog: [Event]?
  var inbox: [Event] = []
  var isRunning = false
  /// A database has elected another process, and completes no write of this one.
  var hasLostStore = false
  /// No other process has worked on a copy of its data, so it must never doubt it.
  var hasIntactData = false
  /// It runs beside a healthy coordinator, and must change nothing on any node.
  var isTrial = false

  init(number: Int, data: DataDirectory, fence: Fence, latencies: [Duration], seed: UInt64) {
    (self.number, self.data, self.fence, self.latencies) = (number, data, fence, latencies)
    dispatch = DispatchMachine(seed: seed)
  }

  var name: String { "c\(number)" }

  var sender: ShardSender {
    bid.map { ShardSender(name: fence.sender.name, epoch: $0, token: fence.sender.token) } ?? fence.sender
  }
}
