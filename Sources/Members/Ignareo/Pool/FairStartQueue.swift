internal import Clockwork
internal import Loop
internal import Messages
internal import Synchronization

/// Identifies a group of tasks that wait to start in FIFO order, and holds the data that those tasks share. Each shard
/// is one group, and the tasks that clients register directly with this node form another.
///
/// A node reports to the coordinator which tasks of a shard have not begun. The group tracks the two events that
/// trigger such a report: the event loops have picked up all attempts, or a task has begun.
final class StartGroup: Sendable {
  /// The name of the coordinator that sent the shard. Nil for directly registered tasks.
  let sender: String?
  let batchID: String?
  /// W3C trace context, propagated to outgoing requests.
  let trace: TraceParent?
  /// The batch-wide state with which a running task adds more tasks to its batch. Nil if additions are not supported.
  let batch: ShardBatch?
  /// Whether another node would take over a download if this node's store (its destination for downloads) fails.
  let hasStorePeer: Bool
  /// Nil unless a task of the shard is not repeatable and runs in a worker process.
  let workers: ShardWorkers?
  /// The number of attempts that were sent to event loops, and that the loops have not yet started or queued for a rate
  /// or concurrency limit.
  private let inTransit = Atomic<Int>(0)
  /// Whether `watchStarts()` has been called, and no task has begun since.
  private let isWatched = Atomic<Bool>(false)

  init(
    sender: String?, batchID: String? = nil, trace: TraceParent? = nil, batch: ShardBatch? = nil,
    hasStorePeer: Bool = false, workers: ShardWorkers? = nil
  ) {
    self.sender = sender
    self.batchID = batchID
    self.trace = trace
    self.batch = batch
    self.hasStorePeer = hasStorePeer
    self.workers = workers
  }

  /// Whether the event loops have picked up all attempts that were sent to them.
  var isPickedUp: Bool { inTransit.load(ordering: .acquiring) == 0 }

  /// Records that the pool has sent an attempt to an event loop.
  func noteHandedOut() { inTransit.add(1, ordering: .relaxed) }

  /// Records that a loop has picked up an attempt, and returns whether that was the last attempt in transit.
  func notePickedUp() -> Bool { inTransit.subtract(1, ordering: .acquiringAndReleasing).newValue == 0 }

  /// Requests that the event loop notify the node's `TaskPool` when the next task of this group begins.
  func watchStarts() { isWatched.store(true, ordering: .sequentiallyConsistent) }

  /// Records that a task has begun, and returns whether `watchStarts()` has requested a notification of that.
  func noteStart() -> Bool {
    isWatched.load(ordering: .sequentiallyConsistent) && isWatched.exchange(false, ordering: .relaxed)
  }
}

/// A fair queue of tasks that wait to start. It contains one FIFO queue for each group, such as a shard.
///
/// Senders (coordinators) take turns in round-robin order, so that no coordinator has to wait until another's tasks
/// have all started. The queues of one sender also take turns. A queue is new until it has had its first turn, which
/// comes early but is short. It is then old, and gets longer turns in order with the other old queues. As a result, the
/// shard of a small batch does not wait for that of a large batch, and the results of a large shard arrive together
/// instead of trickling in.
///
/// This is the scheduling of FQ-CoDel (RFC 8290, section 4.2), with tasks instead of bytes. Unlike in FQ-CoDel, old
/// queues get every second turn, so that new queues cannot starve them.
struct FairStartQueue<Element> {
  private final class GroupQueue {
    let group: StartGroup
    @exclusivity(unchecked) var elements = FIFO<Element>()

    init(_ group: StartGroup) { self.group = group }
  }

  private final class Sender {
    let name: String?
    var newQueues = FIFO<GroupQueue>()
    var oldQueues = FIFO<GroupQueue>()
    /// The queue that is being served.
    var currentQueue: GroupQueue?
    /// How many more elements `currentQueue` may dequeue in this turn.
    var remainingInTurn = 0
    /// Whether the most recently selected queue came from `newQueues`.
    var wasNew = false

    init(_ name: String?) { self.name = name }

    var isEmpty: Bool { currentQueue == nil && newQueues.isEmpty && oldQueues.isEmpty }
  }

  /// The senders that have queued elements. The first sender is being served.
  private var senders = FIFO<Sender>()
  private var byName: [String?: Sender] = [:]
  /// The queue of each group that has queued elements, keyed by the identity of the `StartGroup`.
  private var queues: [ObjectIdentifier: GroupQueue] = [:]
  /// The queue of the most recently appended element, cached because the next element usually joins the same queue.
  private var latestQueue: GroupQueue?
  /// How many more elements the first sender may dequeue in this turn. Zero between turns.
  private var remainingInTurn = 0
  private(set) var count = 0

  init() {}

  var isEmpty: Bool { count == 0 }

  mutating func append(_ element: Element, to group: StartGroup) {
    count += 1
    if let latestQueue, latestQueue.group === group { return latestQueue.elements.append(element) }
    let queue = queues[ObjectIdentifier(group)] ?? open(group)
    queue.elements.append(element)
    latestQueue = queue
  }

  /// Creates the queue of a group that has none, and adds it to its sender's new queues.
  private mutating func open(_ group: StartGroup) -> GroupQueue {
    let queue = GroupQueue(group)
    queues[ObjectIdentifier(group)] = queue
    if let sender = byName[group.sender] {
      sender.newQueues.append(queue)
    } else {
      let sender = Sender(group.sender)
      byName[group.sender] = sender
      sender.newQueues.append(queue)
      senders.append(sender)
    }
    return queue
  }

  mutating func popFirst() -> Element? {
    guard let sender = senders.first else { return nil }
    let queue = nextQueue(of: sender)
    guard let element = queue.elements.popFirst() else { preconditionFailure("an empty line waits") }
    count -= 1
    sender.remainingInTurn -= 1
    if queue.elements.isEmpty {
      close(queue)
      sender.currentQueue = nil
    } else if sender.remainingInTurn == 0 {
      sender.oldQueues.append(queue)
      sender.currentQueue = nil
    }
    passTurn(sender)
    return element
  }

  /// Returns the queue that supplies the sender's next element, and starts that queue's turn if none is in progress.
  private mutating func nextQueue(of sender: Sender) -> GroupQueue {
    if let queue = sender.currentQueue { return queue }
    // Take a new queue if there is no old one, or if the previous turn went to an old queue and a new one is waiting.
    sender.wasNew = sender.oldQueues.isEmpty || !sender.wasNew && !sender.newQueues.isEmpty
    guard let queue = sender.wasNew ? sender.newQueues.popFirst() : sender.oldQueues.popFirst() else {
      preconditionFailure("a sender without a line waits")
    }
    sender.currentQueue = queue
    sender.remainingInTurn = sender.wasNew ? Limits.startsPerNewQueue : Limits.startsPerQueue
    return queue
  }

  /// Counts one element toward the sender's turn, and moves on to the next sender when that turn is over.
  private mutating func passTurn(_ sender: Sender) {
    // Zero means that this element is the first of a new turn.
    remainingInTurn = remainingInTurn == 0 ? Limits.startsPerCoordinator - 1 : remainingInTurn - 1
    guard remainingInTurn == 0 || sender.isEmpty else { return }
    remainingInTurn = 0
    _ = senders.popFirst()
    if sender.isEmpty { byName[sender.name] = nil } else { senders.append(sender) }
  }

  private mutating func close(_ queue: GroupQueue) {
    queues[ObjectIdentifier(queue.group)] = nil
    if latestQueue === queue { latestQueue = nil }
  }

  /// Removes the elements that no longer need to start.
  mutating func removeAll(where isUnwanted: (Element) -> Bool) {
    var remaining: [(Element, StartGroup)] = []
    while let group = senders.first.map({ self.nextQueue(of: $0).group }), let element = popFirst() {
      if !isUnwanted(element) { remaining.append((element, group)) }
    }
    for (element, group) in remaining { append(element, to: group) }
  }
}
