import Batch
import Clockwork
import Cron

/// Lists the runs of schedules. A run is an ordinary batch whose idempotency key is the schedule's name, a line break
/// and the tick. No client can send such a key, because a header cannot contain a line break.
///
/// Runs outlive their schedule, and belong to a later one with the same name.
///
/// Guarded by: the loop's thread.
final class RunIndex: BatchObserver {
  struct Run {
    let id: UUIDv7
    let tick: Timestamp
  }

  /// By the schedule's name, in the order of their ticks.
  private var runs: [String: [Run]] = [:]
  private var unfinished: [String: Set<UUIDv7>] = [:]
  private var scheduleOfRun: [UUIDv7: String] = [:]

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

  func batchAdded(_ batch: AddedBatch) {
    guard let (schedule, tick) = batch.key?.run else { return }
    scheduleOfRun[batch.id] = schedule
    let index = self[schedule].lastIndex { ($0.tick, $0.id) < (tick, batch.id) }.map { $0 + 1 } ?? 0
    runs[schedule, default: []].insert(Run(id: batch.id, tick: tick), at: index)
    if batch.endedAt == nil { unfinished[schedule, default: []].insert(batch.id) }
  }

  func batchEnded(_ batch: BatchRecord) { if let schedule = scheduleOfRun[batch.id] { finish(batch.id, of: schedule) } }

  private func finish(_ id: UUIDv7, of schedule: String) {
    unfinished[schedule]?.remove(id)
    if unfinished[schedule]?.isEmpty == true { unfinished[schedule] = nil }
  }

  func batchRemoved(_ removal: inout BatchRemoval) {
    guard let schedule = scheduleOfRun.removeValue(forKey: removal.id),
      let index = self[schedule].firstIndex(where: { $0.id == removal.id })
    else { return }
    finish(removal.id, of: schedule)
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
  var scheduleName: String? { kind.isDefinition ? name : IdempotencyKey(self)?.run?.schedule }
}
