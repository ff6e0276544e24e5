import Batch
import Clockwork
import Messages

/// The event loops of a node, which may lag or stall, and the start reports that they send.
extension BatchWorld {
  enum LoopEvent {
    // On the loops that run tasks.
    case proceeds(run: Int)
    case granted(run: Int, at: Instant)
    case acts(run: Int)
    // On the first loop.
    case gateWakes(owner: Int)
    case polled(LeasePoll)
    case pollIsDue(LeasePoll)
    case startReportIsDue(shard: UUIDv7)
  }

  private static let longestLag = Duration.milliseconds(2)

  mutating func plan(_ event: LoopEvent, on node: Int, at time: Instant) {
    heap.plan(.loop(node, life: workers[node].life, event), at: time)
  }

  /// How late a timer fires, or one loop hears from another.
  mutating func lag(of node: Int) -> Duration { generator.jitter(upTo: Self.longestLag * workers[node].slowness) }

  /// In half of the stalls the first loop keeps running, and so grants starts that nobody uses yet.
  mutating func stall(_ node: Int, for length: Duration) {
    workers[node].stalledUntil = max(workers[node].stalledUntil, now + length)
    if Bool.random(using: &generator) { workers[node].firstLoopStalledUntil = workers[node].stalledUntil }
  }

  mutating func happen(_ event: LoopEvent, on node: Int) {
    let stalledUntil =
      switch event {
      case .proceeds, .granted, .acts: workers[node].stalledUntil
      case .gateWakes, .polled, .pollIsDue, .startReportIsDue: workers[node].firstLoopStalledUntil
      }
    guard now >= stalledUntil else { return plan(event, on: node, at: stalledUntil) }
    switch event {
    case .proceeds(let number): if let run = workers[node].runs[number] { proceed(run) }
    case .granted(let number, let time): if let run = workers[node].runs[number] { granted(run, at: time) }
    case .acts(let number): workers[node].runs[number]?.hasActed = true
    case .gateWakes(let owner): withGate(of: owner, on: node) { $0.wake(at: $1) }
    case .polled(let poll): take(poll)
    case .pollIsDue(let poll): endIfHeld(poll)
    case .startReportIsDue(let shard): reportStarts(of: shard, on: node)
    }
  }

  // MARK: Start reports

  /// - Parameter change: returns when the next report is due, if that is new.
  mutating func withStartReporter(
    of shard: UUIDv7, on node: Int, _ change: (inout VirtualStartReporter, Instant) -> Instant?
  ) {
    guard workers[node].enforcesLimits, var starts = workers[node].shelf[shard]?.starts else { return }
    let due = change(&starts, now)
    workers[node].shelf[shard]?.starts = starts
    if let due { plan(.startReportIsDue(shard: shard), on: node, at: due) }
  }

  private mutating func reportStarts(of shard: UUIDv7, on node: Int) {
    guard let kept = workers[node].shelf[shard], kept.starts.isDue(at: now), let reader = kept.reader,
      !kept.open.isEmpty
    else { return }
    let held = workers[node].held(of: shard, at: now)
    var isNews = false
    withStartReporter(of: shard, on: node) {
      let (news, next) = $0.report(held, at: $1)
      isNews = news
      return next
    }
    if isNews { say(.held(held), on: reader) }
  }
}
