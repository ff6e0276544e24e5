import Batch
import Clockwork
import Gate
import Messages

/// Simulates a node's event loops, which may lag or stall, and its start reports, which list the tasks of a shard that
/// have not started yet.
///
/// Some loops execute runs (attempts). The first loop serves the gates, which enforce each coordinator's rate and
/// concurrency limits, and the long polls by which coordinators lease those limits to the node.
extension BatchWorld {
  enum LoopEvent {
    // Events on the loops that run tasks.
    /// The run continues with its next step.
    case proceeds(run: Int)
    /// The gate granted what the run was waiting for, at the given time.
    case granted(run: Int, at: Instant)
    /// The run has its external side effect.
    case acts(run: Int)
    // Events on the first loop.
    /// The timer of a gate fires. `owner` identifies the gate's coordinator.
    case gateWakes(owner: Int)
    case polled(VirtualPoll)
    case sessionWakes(owner: Int)
    case startReportIsDue(shard: UUIDv7)
  }

  private static let maxLag = Duration.milliseconds(2)

  /// Schedules an event on the node's current process. The event is dropped if that process exits first.
  mutating func plan(_ event: LoopEvent, on node: Int, at time: Instant) {
    eventQueue.plan(.loop(node, life: nodes[node].life, event), at: time)
  }

  /// Returns a random delay for a timer, or for a message from one loop to another.
  mutating func lag(of node: Int) -> Duration { generator.jitter(upTo: Self.maxLag * nodes[node].slowness) }

  /// Stalls the loops that run tasks. In half of the stalls the first loop keeps running, so its gates permit requests
  /// to start that the stalled loops cannot send yet.
  mutating func stall(_ node: Int, for length: Duration) {
    nodes[node].stalledUntil = max(nodes[node].stalledUntil, now + length)
    if Bool.random(using: &generator) { nodes[node].firstLoopStalledUntil = nodes[node].stalledUntil }
  }

  mutating func handle(_ event: LoopEvent, on node: Int) {
    let stalledUntil =
      switch event {
      case .proceeds, .granted, .acts: nodes[node].stalledUntil
      case .gateWakes, .polled, .sessionWakes, .startReportIsDue: nodes[node].firstLoopStalledUntil
      }
    guard now >= stalledUntil else { return plan(event, on: node, at: stalledUntil) }
    switch event {
    case .proceeds(let number): if let run = nodes[node].runs[number] { proceed(run) }
    case .granted(let number, let time): if let run = nodes[node].runs[number] { granted(run, at: time) }
    case .acts(let number): nodes[node].runs[number]?.hasActed = true
    case .gateWakes(let owner): withGate(of: owner, on: node) { $0.wake(at: $1) }
    case .polled(let poll): handlePoll(poll)
    case .sessionWakes(let owner): withGate(of: owner, on: node) { $0.feedSession(.wake, at: $1) }
    case .startReportIsDue(let shard): reportStarts(of: shard, on: node)
    }
  }

  // MARK: Start reports

  /// Updates a shard's start reporter, and schedules its next report.
  ///
  /// - Parameter change: returns the time of the next report if that time has changed, or nil.
  mutating func withStartReporter(
    of shard: UUIDv7, on node: Int, _ change: (inout StartReportMachine, Instant) -> Instant?
  ) {
    guard var starts = nodes[node].shards[shard]?.startReporter else { return }
    let due = change(&starts, now)
    nodes[node].shards[shard]?.startReporter = starts
    if let due { plan(.startReportIsDue(shard: shard), on: node, at: due) }
  }

  private mutating func reportStarts(of shard: UUIDv7, on node: Int) {
    let now = now
    guard nodes[node].shards[shard]?.startReporter.wake(at: now) == true, let stored = nodes[node].shards[shard],
      let reader = stored.reader, !stored.unfinished.isEmpty
    else { return }
    let held = nodes[node].held(of: shard, at: now)
    var delivery = StartReportMachine.Delivery.unneeded
    if let report = stored.startReporter.report(of: held) {
      // Nothing drains the connection of a partitioned node.
      delivery = nodes[node].isPartitioned ? .congested : .sent
      if delivery == .sent { sendToCoordinator(.held(report), on: reader) }
    }
    withStartReporter(of: shard, on: node) { $0.conclude(held, delivery, at: $1) }
  }
}
