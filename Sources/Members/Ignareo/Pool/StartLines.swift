internal import Clockwork
internal import Loop
internal import Messages
internal import Synchronization

/// Identifies a group of tasks that wait to start in FIFO order, and holds the data that those tasks share. Each shard
/// is one group, and the tasks that clients register directly with this node form another.
final class StartLine: Sendable {
  /// The name of the coordinator that sent the shard. Nil for directly registered tasks.
  let sender: String?
  let batchID: String?
  /// W3C trace context, propagated to outgoing requests.
  let trace: TraceParent?
  /// Nil unless the tasks belong to a batch to which running tasks can add more tasks.
  let batch: ShardBatch?
  /// Whether another node would take over a download if this node's store (its destination for downloads) fails.
  let hasStorePeer: Bool
  /// The number of attempts that were sent to event loops, and that the loops have not yet started or queued for a rate
  /// or concurrency limit.
  private let inTransit = Atomic<Int>(0)
  /// Whether `watchStarts()` has requested a report that is still outstanding.
  private let isWatched = Atomic<Bool>(false)

  init(
    sender: String?, batchID: String? = nil, trace: TraceParent? = nil, batch: ShardBatch? = nil,
    hasStorePeer: Bool = false
  ) {
    self.sender = sender
    self.batchID = batchID
    self.trace = trace
    self.batch = batch
    self.hasStorePeer = hasStorePeer
  }

  /// Whether the event loops have picked up all attempts that were sent to them.
  var isPickedUp: Bool { inTransit.load(ordering: .acquiring) == 0 }

  /// Records that the pool has sent an attempt to an event loop.
  func noteHandedOut() { inTransit.add(1, ordering: .relaxed) }

  /// Records that a loop has picked up an attempt, and returns whether that was the last attempt in transit.
  func notePickedUp() -> Bool { inTransit.subtract(1, ordering: .acquiringAndReleasing).newValue == 0 }

  /// Requests a report when the next task begins.
  func watchStarts() { isWatched.store(true, ordering: .sequentiallyConsistent) }

  /// Records that a task has begun, and returns whether `watchStarts()` has requested a report of that.
  func noteStart() -> Bool {
    isWatched.load(ordering: .sequentiallyConsistent) && isWatched.exchange(false, ordering: .relaxed)
  }
}

/// A fair queue of tasks that wait to start. It contains one FIFO queue for each group, such as a shard.
///
/// Senders (coordinators) are served round-robin, so that no coordinator has to wait until another's tasks have all
/// started. Within one sender, a new queue gets priority once, for a few tasks, and then moves to the back of the old
/// queues. As a result, the shard of a small batch does not wait for that of a large batch, and the results of a large
/// shard arrive together instead of trickling in.
///
/// This is the scheduling of FQ-CoDel (RFC 8290, section 4.2), with tasks instead of bytes. Unlike in FQ-CoDel, old
/// queues get every second turn, so that new queues cannot starve them.
struct StartLines<Element> {
  private final class Line {
    let id: StartLine
    @exclusivity(unchecked) var elements = FIFO<Element>()

    init(_ id: StartLine) { self.id = id }
  }

  private final class Sender {
    let name: String?
    var newLines = FIFO<Line>()
    var oldLines = FIFO<Line>()
    /// The queue that is being served.
    var currentLine: Line?
    /// How many more elements `currentLine` may dequeue in this turn.
    var remainingInTurn = 0
    /// Whether the most recently selected queue came from `newLines`.
    var wasNew = false

    init(_ name: String?) { self.name = name }

    var isEmpty: Bool { currentLine == nil && newLines.isEmpty && oldLines.isEmpty }
  }

  /// The senders that have queued elements. The first sender is being served.
  private var senders = FIFO<Sender>()
  private var byName: [String?: Sender] = [:]
  private var lines: [ObjectIdentifier: Line] = [:]
  /// The queue of the most recently appended element, cached because the next element usually joins the same queue.
  private var latestLine: Line?
  /// How many more elements the first sender may dequeue in this turn. Zero between turns.
  private var remainingInTurn = 0
  private(set) var count = 0

  init() {}

  var isEmpty: Bool { count == 0 }

  mutating func append(_ element: Element, to id: StartLine) {
    count += 1
    if let latestLine, latestLine.id === id { return latestLine.elements.append(element) }
    let line = lines[ObjectIdentifier(id)] ?? open(id)
    line.elements.append(element)
    latestLine = line
  }

  private mutating func open(_ id: StartLine) -> Line {
    let line = Line(id)
    lines[ObjectIdentifier(id)] = line
    if let sender = byName[id.sender] {
      sender.newLines.append(line)
    } else {
      let sender = Sender(id.sender)
      byName[id.sender] = sender
      sender.newLines.append(line)
      senders.append(sender)
    }
    return line
  }

  mutating func popFirst() -> Element? {
    guard let sender = senders.first else { return nil }
    let line = line(of: sender)
    guard let element = line.elements.popFirst() else { preconditionFailure("an empty line waits") }
    count -= 1
    sender.remainingInTurn -= 1
    if line.elements.isEmpty {
      close(line)
      sender.currentLine = nil
    } else if sender.remainingInTurn == 0 {
      sender.oldLines.append(line)
      sender.currentLine = nil
    }
    passTurn(sender)
    return element
  }

  private mutating func line(of sender: Sender) -> Line {
    if let line = sender.currentLine { return line }
    // Alternate between new and old queues while there are both.
    sender.wasNew = sender.oldLines.isEmpty || !sender.wasNew && !sender.newLines.isEmpty
    guard let line = sender.wasNew ? sender.newLines.popFirst() : sender.oldLines.popFirst() else {
      preconditionFailure("a sender without a line waits")
    }
    sender.currentLine = line
    sender.remainingInTurn = sender.wasNew ? Limits.startsPerNewQueue : Limits.startsPerQueue
    return line
  }

  /// Counts one element toward the sender's turn, and moves on to the next sender when that turn is over.
  private mutating func passTurn(_ sender: Sender) {
    remainingInTurn = remainingInTurn == 0 ? Limits.startsPerCoordinator - 1 : remainingInTurn - 1
    guard remainingInTurn == 0 || sender.isEmpty else { return }
    remainingInTurn = 0
    _ = senders.popFirst()
    if sender.isEmpty { byName[sender.name] = nil } else { senders.append(sender) }
  }

  private mutating func close(_ line: Line) {
    lines[ObjectIdentifier(line.id)] = nil
    if latestLine === line { latestLine = nil }
  }

  /// Removes the elements that no longer need to start.
  mutating func removeAll(where isUnwanted: (Element) -> Bool) {
    var kept: [(Element, StartLine)] = []
    while let line = senders.first.map({ self.line(of: $0).id }), let element = popFirst() {
      if !isUnwanted(element) { kept.append((element, line)) }
    }
    for (element, line) in kept { append(element, to: line) }
  }
}
