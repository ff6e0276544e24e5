import Batch
import Clockwork
import Messages

/// One coordinator process in the failover simulation: the production state machines, and the data directory that it
/// has opened.
///
/// After a failover, the old process may still be alive, or the new one may have outdated data. Either could run a task
/// twice, which the `Fence` machine prevents. It claims (takes control of) each node with an epoch (generation number),
/// after which the node rejects older processes. It also pauses batches if another process may have run their tasks.
final class FailoverProcess {
  enum Event {
    case fence(Fence.Input)
    case dispatch(DispatchMachine.Input)
    case journal(JournalMachine.Input)
    /// An event on the HTTP request that streams a shard's results. `exchange` is that request's number.
    case shardEvent(ShardID, exchange: Int, ShardEvent)
    /// A disk sync has completed, which makes the first `bytes` of a log durable.
    case synced(JournalMachine.Commit, bytes: Int)
    /// The process's epoch and fencing token have been saved to disk.
    case termStored(JournalTerm)
    /// The periodic timer on which the process polls the nodes.
    case tick
  }

  struct Batch {
    /// The number of tasks.
    let total: Int
    /// Set if the fence has paused the batch. Contains the cause and the operator's decision.
    var doubt: BatchDoubt?
    /// Whether the batch was recovered from the journal, rather than submitted to this process.
    let isInherited: Bool
  }

  let number: Int
  /// The network latency to each node. Latencies are constant, so that messages stay in order.
  let latencies: [Duration]
  var data: DataDirectory
  var fence: Fence
  var dispatch: DispatchMachine
  var journal = JournalMachine()
  /// The unfinished batches.
  var batches: [UUIDv7: Batch] = [:]
  /// The nodes that the fence has admitted for dispatch.
  var admitted: Set<Int> = []
  /// The number of each shard's current HTTP request.
  var exchanges: [ShardID: Int] = [:]
  var lastExchange = 0
  /// The number of batch pauses that the journal has yet to commit. The fence waits for them.
  var pendingPauses = 0
  /// How many more of this process's requests to `/claims` the network may lose.
  var lossesLeft = 2
  /// The epoch that the process sends instead of its own. Set only with the injected bug `ignoresDeposed`.
  var epochOverride: Int?

  var isAlive = true
  /// Events that arrived while the process was frozen. Nil unless it is frozen.
  var backlog: [Event]?
  /// Events that were raised while another event was being handled.
  var inbox: [Event] = []
  /// Whether `inbox` is being drained. Prevents reentrant event handling.
  var isDrainingInbox = false
  /// Whether another process has won the database election, so that this process's writes never complete.
  var hasLostDatabase = false
  /// Whether no other process has worked on a copy of this process's data. If so, it is a bug if the fence pauses
  /// batches.
  var hasIntactData = false
  /// Whether the process is testing a backup while a healthy coordinator runs. If so, it must not change any node's
  /// state.
  var isTrial = false

  init(number: Int, data: DataDirectory, fence: Fence, latencies: [Duration], seed: UInt64) {
    self.number = number
    self.data = data
    self.fence = fence
    self.latencies = latencies
    dispatch = DispatchMachine(seed: seed)
  }

  var name: String { "c\(number)" }

  /// The name, epoch and token with which the process identifies itself to nodes.
  var sender: ShardSender {
    epochOverride.map { ShardSender(name: fence.sender.name, epoch: $0, token: fence.sender.token) } ?? fence.sender
  }
}
