import Batch
import Clockwork
import Loop
import Synchronization

/// Keeps the `JournalStamp` of a journal that is in use up to date. The stamp of a copy is left as it is, until its
/// evidence is discarded. Every call blocks.
final class StampKeeper: Sendable {
  /// `live/stamp` is compacted once it has grown by this much.
  private static let maxAppendedBytes = 1 << 20

  private struct State {
    var marks: HighWaterMarks
    /// Nil while `live/stamp` cannot be written, or is evidence of a copy.
    var body: StampFile.Body?
    var compactedBytes = 0

    /// Marks that cannot be lowered any more would cause false doubt.
    mutating func abandonBody() { try? body.take()?.erase() }
  }

  private let directory: JournalDirectory
  private let stamp: JournalStamp
  private let log: Log
  /// Nil if the kernel has refused it. The stamp may then have been read at any time.
  private let watch: ReadWatch?
  /// Nil until the journal is recovered. Its lock makes the commits of both lanes wait for a renewal.
  private let state = Mutex<State?>(nil)

  init(_ directory: JournalDirectory, log: Log) {
    self.directory = directory
    stamp = JournalStamp(directory: directory.path)
    self.log = log
    do throws(FileError) {
      try Directory.create(stamp.live.directory)
      watch = try ReadWatch(StampFile.name, in: stamp.live.directory)
    } catch {
      watch = nil
      log.warning(
        "stamp_unwatched",
        [
          "cause": error.text, "effect": "each commit also replaces a file, which is slower",
          "way_out": "check the free space and the limits in `sysctl fs.inotify`, and restart",
        ])
    }
  }

  /// Checks the logs against the stamp, lets `recover` repair them, and starts to keep the stamp.
  func start<Recovered>(_ recover: () -> Recovered) throws(JournalOpening.Refusal) -> Recovered {
    let shortfall: String?
    do { shortfall = try stamp.checkMarks(against: measureMarks()) } catch { throw .init(text: error.text) }
    if let shortfall {
      log.warning("journal_rolled_back", ["cause": shortfall, "effect": "the data counts as a restored backup"])
    }
    let recovered = recover()
    var marks = measureMarks()
    // Recovery may have removed directories without a sync.
    if (try? Directory(directory.batches).sync()) == nil { marks.apply(.batchesModified(0)) }
    state.withLock { $0 = State(marks: marks) }
    record([])
    renew()
    return recovered
  }

  /// Replaces `stamp`. If the disk is full, the old file stays, which only makes it older.
  func renew() {
    if state.withLock({ $0 != nil }), (try? stamp.main.isCopy) == false { _ = try? stamp.main.replace() }
  }

  /// Performs a commit. None of its writes may take effect before this returns.
  func commit(_ group: [JournalWrite], _ write: () -> [JournalFailure?]) -> [JournalFailure?] {
    // A new batch can have an ID below the horizon, and must not be mistaken for an ended one after a crash.
    let firstWrites = group.filter { $0.offset == 0 }
    if !firstWrites.isEmpty { record(firstWrites.map { .length($0.log, 0) }) }
    let failures = write()
    let written = zip(group, failures).filter { $1 == nil }.map(\.0)
    record(
      written.map { .length($0.log, $0.offset + $0.byteCount) },
      areBatchesSynced: written.contains { $0.offset == 0 && $0.log.kind == .tasks })
    return failures
  }

  func willTruncate(_ log: LogID, at offset: Int) {
    // The offset can be past the end of the file, if the bytes before it are not committed yet.
    record([.length(log, min(offset, length(of: log)))])
  }

  /// Stores the marks, and replaces `live/stamp` if another process has read it. Call this periodically too, so that a
  /// copy is recognized even if no commit follows it.
  ///
  /// - Parameter areBatchesSynced: whether the modification time of the directory of batches is durable.
  func record(_ marks: [HighWaterMarks.Mark], areBatchesSynced: Bool = false) {
    state.withLock { optional in
      guard var state = optional.take() else { return }
      var marks = marks
      // The time goes back together with the wall clock.
      if let time = batchesModified, areBatchesSynced || time < state.marks.batchesModified {
        marks.append(.batchesModified(time))
      }
      let changes = marks.map { (line: $0.line, change: state.marks.apply($0)) }.filter { $0.change != .unchanged }
      do throws(FileError) {
        try state.body?.append(changes.flatMap(\.line.utf8), isDurable: changes.contains { $0.change == .lowered })
      } catch {
        state.abandonBody()
      }
      // Only after the append, so that each reader either gets the marks or is noticed.
      let wasRead = watch?.poll() ?? true
      if wasRead || state.body?.byteCount ?? .max > state.compactedBytes + Self.maxAppendedBytes { replaceLive(&state) }
      optional = state
    }
  }

  private func replaceLive(_ state: inout State) {
    state.marks.compact()
    guard (try? stamp.isCopy) == false else { return state.abandonBody() }
    // That check was a read too.
    _ = watch?.poll()
    guard let body = try? stamp.live.replace(body: state.marks.bytes) else { return state.abandonBody() }
    state.body = body
    state.compactedBytes = body.byteCount
    // Only now, because a new `stamp` would turn the `live/stamp` of moved data into evidence.
    if (try? stamp.main.isCopy) == nil { _ = try? stamp.main.replace() }
  }

  private var batchesModified: Int? { (try? FileStatus(at: directory.batches)).map { Int($0.modified.inMilliseconds) } }

  /// A log that cannot be examined counts as empty.
  private func length(of log: LogID) -> Int { (try? directory.byteCount(of: log)) ?? 0 }

  private func measureMarks() -> HighWaterMarks {
    var marks = HighWaterMarks()
    marks.apply(.horizon(UUIDv7(at: WallClock.now, random: 0, 0)))
    marks.apply(.batchesModified(batchesModified ?? 0))
    for owner in (try? directory.owners) ?? [] {
      guard length(of: LogID(owner, .ended)) == 0 else {
        marks.apply(.horizon(owner))
        continue
      }
      for log in LogID.Kind.allCases.map({ LogID(owner, $0) }) { marks.apply(.length(log, length(of: log))) }
    }
    return marks
  }
}
