import Batch
import Loop
import Net

/// Copies the failed tasks of a segment (one of the batches that make up a queue) to the segment's dead letter log. It
/// continues from where the previous copy ended, up to the latest result at the time it is created.
///
/// Guarded by: the loop's thread; each step schedules the next.
final class SegmentCopy: @unchecked Sendable {
  private let segment: BatchRecord
  private let log: DeadLetterLog
  private let registry: BatchRegistry
  private let journal: Journal
  private let uptime: CumulativeUptime
  private let loop: EventLoop
  private let done: (Problem?) -> Void
  /// The sequence number of the last result to examine.
  private let lastSeq: Int
  /// The sequence number of the last result that was read.
  private var lastReadSeq: Int
  /// The failures that were read but are not in the log yet.
  private var failures: ArraySlice<ResultLine> = []

  init(
    of segment: BatchRecord, to log: DeadLetterLog, _ registry: BatchRegistry, _ journal: Journal,
    _ uptime: CumulativeUptime, on loop: EventLoop, done: @escaping (Problem?) -> Void
  ) {
    self.segment = segment
    self.log = log
    self.done = done
    self.registry = registry
    self.journal = journal
    self.uptime = uptime
    self.loop = loop
    lastSeq = segment.resultCount
    lastReadSeq = log.index.lastExaminedSeq
  }

  func run() {
    guard failures.isEmpty else { return readTasks() }
    log.skip(through: lastReadSeq)
    guard lastReadSeq < lastSeq else { return done(nil) }
    segment.journal.readResults(after: lastReadSeq, through: lastSeq, upTo: CoordinatorLimits.copiedResultBytesPerStep)
    { [self] read in
      guard case .success(let lines) = read, registry.contains(segment.id) else { return done(.unreadable) }
      lastReadSeq = lines.last?.seq ?? lastSeq
      failures = lines.filter(\.status.makesDeadLetter)[...]
      loop.execute { self.run() }
    }
  }

  /// Reads the tasks of the next few failures, and appends each task with its result to the log.
  private func readTasks() {
    let lines = failures.prefix(RetriedTasks.tasksPerRead(of: segment))
    failures = failures.dropFirst(lines.count)
    let indexes = lines.map(\.taskIndex)
    segment.journal.readTasks(indexes) { [self] read in
      guard case .success(let tasks) = read else { return done(.unreadable) }
      BackgroundThread.offloadIfLarge(lines.reduce(tasks.byteCount) { $0 + $1.bytes.count }, on: loop) {
        zip(indexes, lines).map { index, line in
          // A refused task was invalid, so only a stub is stored for it, which is not copied.
          let task = tasks[index].flatMap { $0.isInvalid ? nil : $0 }
          return DeadLetter.item(task: task?.bytes, scope: task?.scope, result: line)
        }
      } then: { [self] items in
        // The log is then complete up to just before the next failure that remains to be copied.
        append(items, through: failures.first.map { $0.seq - 1 } ?? lastReadSeq)
      }
    }
  }

  private func append(_ items: [ArraySlice<UInt8>], through seq: Int) {
    // If the segment was deleted in the meantime, its tasks would wrongly appear to be corrupt.
    guard registry.contains(segment.id) else { return done(.unreadable) }
    if let failure = journal.reserveFailure { return done(.noSpace(failure)) }
    log.append(items, through: seq, at: uptime.now) { [self] problem in
      if let problem { done(problem) } else { loop.execute { self.run() } }
    }
  }
}
