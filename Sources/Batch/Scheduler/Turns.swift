import Clockwork

/// Queues in which streams of lanes wait for their turn: one for each task type, and one for each node that is home to
/// keys of a type.
struct Turns: Sendable {
  private struct Queue: Sendable {
    var turns = MinHeap<Turn>()
    /// Those of batches that rest.
    var resting: [Turn] = []
  }

  private var queues = SlotTable(vacant: Queue())
  /// The largest share that a batch had when its turn came: where a batch that wakes up joins.
  private var latest = 0.0
  /// Queues of homes, over all nodes; where there is none, no node looks for others to relieve.
  private(set) var homes = 0

  mutating func makeQueue(ofHome isHome: Bool = false) -> Int {
    if isHome { homes += 1 }
    return Int(queues.insert(Queue()).slot)
  }

  mutating func removeQueue(_ queue: Int, ofHome isHome: Bool = false) {
    if isHome { homes -= 1 }
    queues.remove(queue)
  }

  /// All that stand there, also some whose time is over.
  func all(in queue: Int) -> [Turn] { queues[queue].turns.elements }

  /// A stream of the batch holds lanes: it stands in its queue from now on.
  mutating func enter(_ stream: Int, of batch: Int, in batches: inout SlotTable<BatchState>) {
    guard !batches[batch].streams[stream].hasTurn else { return }
    if batches[batch].turnsInLine == 0 { batches[batch].pass = max(batches[batch].pass, latest) }
    batches[batch].streams[stream].hasTurn = true
    batches[batch].turnsInLine += 1
    queues[batches[batch].streams[stream].queue].turns.insert(batches.turn(of: batch, stream))
  }

  /// The stream whose turn is next in a queue. Entries that time has overtaken are mended on the way.
  mutating func next(in queue: Int, of batches: inout SlotTable<BatchState>) -> Turn? {
    while let first = queues[queue].turns.first {
      guard let batch = batches.slot(of: first.batch), first.stream < batches[batch].streams.count else {
        _ = queues[queue].turns.removeFirst()
        continue
      }
      if batches[batch].streams[first.stream].isEmpty {
        _ = queues[queue].turns.removeFirst()
        batches[batch].leaveQueue(first.stream)
      } else if batches[batch].rests {
        _ = queues[queue].turns.removeFirst()
        batches[batch].leaveQueue(first.stream)
        queues[queue].resting.append(first)
      } else if first.pass < batches[batch].pass {
        queues[queue].turns.replaceFirst(with: batches.turn(of: batch, first.stream))
      } else {
        return first
      }
    }
    return nil
  }

  /// It is the turn's batch that is served.
  mutating func take(_ turn: Turn, of batch: Int, in batches: inout SlotTable<BatchState>) {
    latest = max(latest, turn.pass)
    batches[batch].pass = max(batches[batch].pass, latest - SchedulerLimits.turnsBehind)
  }

  /// Takes all lanes out of a queue: they are to be placed anew.
  mutating func empty(_ queue: Int, of batches: inout SlotTable<BatchState>) -> [(batch: Int, lane: Int)] {
    var lanes: [(batch: Int, lane: Int)] = []
    while let turn = queues[queue].turns.removeFirst() {
      guard let batch = batches.slot(of: turn.batch), turn.stream < batches[batch].streams.count else { continue }
      batches[batch].leaveQueue(turn.stream)
      while let lane = batches[batch].leave(stream: turn.stream) { lanes.append((batch, lane)) }
    }
    for turn in queues[queue].resting {
      guard let batch = batches.slot(of: turn.batch), turn.stream < batches[batch].streams.count else { continue }
      while let lane = batches[batch].leave(stream: turn.stream) { lanes.append((batch, lane)) }
    }
    queues[queue].resting = []
    return lanes
  }

  /// A batch has rested: its streams stand in their queues again.
  mutating func wake(_ batch: Int, in batches: inout SlotTable<BatchState>) {
    let key = batches.key(of: batch)
    for stream in batches[batch].streams.indices where !batches[batch].streams[stream].isEmpty {
      queues[batches[batch].streams[stream].queue].resting.removeAll { $0.batch == key && $0.stream == stream }
      enter(stream, of: batch, in: &batches)
    }
  }

  /// A batch has another priority: its turns are lined up anew.
  mutating func reorder(_ batch: Int, of batches: SlotTable<BatchState>) {
    let key = batches.key(of: batch)
    for stream in batches[batch].streams where stream.hasTurn {
      let turns = queues[stream.queue].turns.elements
      queues[stream.queue].turns = MinHeap()
      for turn in turns {
        queues[stream.queue].turns.insert(turn.batch == key ? batches.turn(of: batch, turn.stream) : turn)
      }
    }
  }
}

extension BatchState {
  fileprivate mutating func leaveQueue(_ stream: Int) {
    streams[stream].hasTurn = false
    turnsInLine -= 1
  }
}

extension SlotTable<BatchState> {
  fileprivate func turn(of batch: Int, _ stream: Int) -> Turn {
    let lane = self[batch].streams[stream].firstLane
    return Turn(
      pass: self[batch].pass, priority: lane.map { self[batch].priority(of: $0) } ?? 0, order: self[batch].order,
      batch: key(of: batch), stream: stream)
  }
}
