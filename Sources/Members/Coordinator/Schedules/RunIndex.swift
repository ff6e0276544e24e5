import Batch
import Clockwork
import Cron

/// Lists the runs of schedules. A run is an ordinary batch whose idempotency key is the schedule's name, a line break
/// and the tick. No client can send such a key, because a header cannot contain a line break.
///
/// Runs outlive their schedule, and belong to a later one with the same name.
struct RunIndex {
  struct Run {
    let id: UUIDv7
    let tick: Timestamp
  }

  /// By the schedule's name, in the order of their ticks.
  private var runs: [String: [Run]] = [:]
  private var unfinished: [String: Set<UUIDv7>] = [:]

  private subscript(schedule: String) -> [Run] { runs[schedule] ?? [] }

  /// A run whose tick is still to come has started while the clock was ahead. It counts as the oldest, or it would hide
  /// all later runs until then.
  func newestFirst(of schedule: String, at now: Timestamp) -> some Sequence<Run> {
    let runs = self[schedule]
    let end = runs.lastIndex { $0.tick <= now }.map { $0 + 1 } ?? 0
    return [runs[..<end].reversed(), runs[end...].reversed()].joined()
  }

  func unfinishedRuns(of schedule: String) -> Set<UUIDv7> { unfinished[schedule] ?? [] }

  func latestFinishedRun(of schedule: String, at now: Timestamp) -> Run? {
    let unfinished = unfinishedRuns(of: schedule)
    return newestFirst(of: schedule, at: now).first { !unfinished.contains($0.id) }
  }

  /// Ignores a batch that is not a run, as the other mutating methods do.
  mutating func add(_ id: UUIDv7, _ key: IdempotencyKey, isFinished: Bool) {
    guard let (schedule, tick) = key.run else { return }
    let index = self[schedule].lastIndex { ($0.tick, $0.id) < (tick, id) }.map { $0 + 1 } ?? 0
    runs[schedule, default: []].insert(Run(id: id, tick: tick), at: index)
    if !isFinished { unfinished[schedule, default: []].insert(id) }
  }

  mutating func finish(_ id: UUIDv7, _ key: ScopedKey) {
    guard let schedule = key.schedule else { return }
    unfinished[schedule]?.remove(id)
    if unfinished[schedule]?.isEmpty == true { unfinished[schedule] = nil }
  }

  mutating func remove(_ id: UUIDv7, _ key: ScopedKey) {
    guard let schedule = key.schedule, let index = self[schedule].firstIndex(where: { $0.id == id }) else { return }
    finish(id, key)
    runs[schedule]?.remove(at: index)
    if self[schedule].isEmpty { runs[schedule] = nil }
  }
}

extension ScopedKey {
  init(runOf schedule: ScheduleRecord, at tick: Tick) {
    self.init("\(schedule.name)\n\(tick.key)", owner: schedule.owner)
  }

  fileprivate var schedule: String? {
    text.utf8.firstIndex(of: 0x0a).map { String(text[..<$0]) }
  }
}

extension BatchManifest.Digest {
  /// The submissions of a schedule differ only in the tick's time, so that time is their digest. The key of a run may
  /// have a local time instead.
  init(ofRunAt tick: Tick) { self.init(first: UInt64(bitPattern: tick.time.milliseconds), second: 0, count: 0) }
}

extension IdempotencyKey {
  /// Nil unless the key is that of a run.
  var run: (schedule: String, tick: Timestamp)? {
    scoped.schedule.map { ($0, Timestamp(milliseconds: Int64(bitPattern: digest.first))) }
  }
}

extension BatchManifest {
  /// The schedule that this batch defines, or of which it is a run.
  var scheduleName: String? { schedule == nil ? IdempotencyKey(self)?.run?.schedule : name }
}
