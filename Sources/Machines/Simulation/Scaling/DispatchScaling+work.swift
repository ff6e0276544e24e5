import Batch
import Clockwork
import Messages

/// Runs the coordinator's work in the scaling benchmark, charges its real CPU time to the virtual clock, and performs
/// the scheduler's effects on the simulated nodes.
extension DispatchScaling {
  /// Passes an input to the scheduler. The CPU time advances `busyUntil` (when the event loop is free again) and
  /// `writtenUntil` (when the thread that writes results is free again).
  ///
  /// - Parameter isReport: whether the input is a node's load report, whose CPU time is counted separately.
  mutating func feed(_ input: Scheduler.Input, at now: Instant, isReport: Bool = false) {
    var effects: [Scheduler.Effect] = []
    let before = cpuTime()
    scheduler.handle(input, at: now, into: &effects)
    let scheduled = cpuTime()
    write(effects, at: now)
    let written = cpuTime()
    // Measure the overhead of reading the clock, in order to subtract it.
    let clockOverhead = cpuTime() - written
    let scheduling = max(.zero, scheduled - before - clockOverhead)
    let writing = max(.zero, written - scheduled - clockOverhead)
    busyUntil += scheduling
    // Under load, a separate thread writes the results. The event loop waits only if that thread lags by more than
    // `writingLag`.
    writtenUntil = max(writtenUntil, busyUntil) + writing
    busyUntil += max(.zero, writtenUntil - busyUntil - Self.writingLag)
    if isMeasuring {
      if isReport { statistics.reports += scheduling } else { statistics.scheduling += scheduling }
      statistics.writing += writing
    }
    for effect in effects { perform(effect) }
  }

  /// Encodes the results of ended tasks as journal records, as `ResultKeeper` and `BatchJournal` do in production.
  private mutating func write(_ effects: [Scheduler.Effect], at now: Instant) {
    var line: [UInt8] = []
    for case .taskEnded(let end) in effects {
      seq += 1
      line.removeAll(keepingCapacity: true)
      TaskResult.write(end, seq: seq, id: nil, created: Timestamp(milliseconds: 0), into: &line)
      JournalRecord.ResultRecord(
        seq: UInt32(truncatingIfNeeded: seq), index: UInt32(end.index), status: end.status, node: 0,
        attempts: UInt16(clamping: end.attempts), durationMicroseconds: UInt64(end.durationMilliseconds * 1_000),
        line: line[...]
      ).write(into: &results)
    }
    // The records are never read, so discard them every 64 KiB.
    if results.bytes.count > 1 << 16 { results.bytes.removeAll(keepingCapacity: true) }
  }

  private mutating func perform(_ effect: Scheduler.Effect) {
    switch effect {
    case .send(let shard):
      if isMeasuring { statistics.shards += 1 }
      feed(.transmitted(shard.id), at: busyUntil)
      run(shard)
    case .wake(let time):
      wakeAt = time
      heap.plan(.wake(time), at: time)
    case .batchEnded(let id, _):
      // A probe is a single-task batch that measures latency.
      if let began = probes.removeValue(forKey: id) { recordProbe(began, endedAt: writtenUntil) }
    default: break
    }
  }

  /// The result of every task: a JSON string of 100 bytes.
  private static let resultValue = Array("\"\(String(repeating: "x", count: 98))\"".utf8)[...]

  /// Simulates the node: it runs the shard's tasks after its queued tasks, and streams each result when it is ready.
  private mutating func run(_ shard: Shard) {
    guard let number = numbers[shard.node] else { preconditionFailure("a shard for \(shard.node)") }
    let arrival = busyUntil + Self.latency
    nodes[number].outstanding += shard.entries.count
    // A single-task shard skips the queue, modeling a real node's fair queuing.
    let skipsQueue = shard.entries.count == 1
    var pendingResults: [(time: Instant, end: AttemptResult)] = []
    for entry in shard.entries {
      let start = skipsQueue ? arrival : max(arrival, nodes[number].freeAt)
      nodes[number].freeAt = max(arrival, nodes[number].freeAt) + nodes[number].work
      let result = AttemptResult(
        index: Int(entry.index), outcome: .ok(Self.resultValue), startedMilliseconds: (start - arrival).inMilliseconds,
        durationMilliseconds: nodes[number].work.inMilliseconds)
      pendingResults.append((start + nodes[number].work + Self.latency, result))
    }
    guard let first = pendingResults.first else { return }
    exchanges[shard.id] = Exchange(shard: shard, results: pendingResults[...])
    heap.plan(.resultsArrived(shard.id), at: first.time)
  }
}
