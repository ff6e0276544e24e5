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
    /// Nil if the directory is a copy, or if `live/stamp` cannot be written.
    var body: StampFile.Body?
    var appendedBytes = 0
    var needsReplacement = true

    mutating func append(_ bytes: [UInt8], isDurable: Bool) {
      appendedBytes += bytes.count
      if appendedBytes > maxAppendedBytes { needsReplacement = true }
      do { try body?.append(bytes, isDurable: isDurable) } catch {
        // Marks that cannot be lowered any more would cause false doubt.
        try? body?.erase()
        body = nil
        needsReplacement = true
      }
    }
  }

  private let directory: JournalDirectory
  private let stamp: JournalStamp
  private let log: Log
  /// Nil if the kernel has refused it. The stamp may then have been read at any time.
  private let watch: ReadWatch?
  /// Nil until the journal is recovered. Its lock makes the commits of both lanes wait for a replacement.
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

  /// Checks the logs against the stored marks, lets `recover` repair them, and starts to keep the stamp.
  func start<Recovered>(_ recover: () -> Recovered) throws(JournalOpening.Refusal) -> Recovered {
    var body: StampFile.Body?
    var stored = HighWaterMarks()
    let ended = Set(((try? directory.owners) ?? []).filter(hasEnded))
    do throws(FileError) {
      body = try stamp.openMarks()
      if let body { stored = HighWaterMarks(try body.read()) }
      if let shortfall = stored.shortfall(of: measureMarks(after: stored, ended: ended)) {
        log.warning("journal_rolled_back", ["cause": shortfall, "effect": "the data counts as a restored backup"])
        try body?.invalidate()
      }
    } catch {
      throw JournalOpening.Refusal(text: error.text)
    }
    // Recovery may shorten the logs.
    try? body?.erase()
    let recovered = recover()
    var initial = State(marks: measureMarks(after: stored, ended: ended), body: body)
    // In place first, because a full disk prevents a replacement.
    initial.append(initial.marks.bytes, isDurable: false)
    state.withLock { $0 = initial }
    renew()
    return recovered
  }

  /// Replaces `stamp`. If the disk is full, the old file stays, which only makes it older.
  func renew() {
    record([])
    // A new `stamp` would turn the `live/stamp` of moved data into evidence.
    guard state.withLock({ $0?.body != nil }), (try? stamp.main.isCopy) != true else { return }
    _ = try? stamp.main.replace()
  }

  /// Performs a commit. While the stamp cannot account for it, only the writes that lead to deletions succeed.
  ///
  /// - Parameter indispensable: the batches of the group that become indispensable with their write.
  func commit(_ group: [JournalWrite], indispensable: Set<UUIDv7> = []) -> [JournalFailure?] {
    // A new batch can have an ID below the horizon, and must not be mistaken for an ended one after a crash.
    let firstWrites = group.filter { $0.offset == 0 }
    if !firstWrites.isEmpty { record(firstWrites.map { .length($0.log, 0) }) }
    let failures = directory.write(group)
    let written = zip(group, failures).filter { $1 == nil }.map(\.0)
    let stampFailure = record(
      written.map { .length($0.log, $0.offset + $0.byteCount) }
        + written.map(\.log.owner).filter(indispensable.contains).map { .indispensable($0, true) })
    return zip(group, failures).map { $1 ?? ($0.mayUseReserve ? nil : stampFailure) }
  }

  func willTruncate(_ log: LogID, at offset: Int) {
    // The offset can be past the end of the file, if the bytes before it are not committed yet.
    record([.length(log, min(offset, length(of: log)))])
  }

  /// Stores the marks, and replaces `live/stamp` if another process has read it. Call this periodically too, so that a
  /// copy is recognized even if no commit follows it.
  ///
  /// - Returns: why a replacement that is due has failed.
  @discardableResult
  func record(_ marks: [HighWaterMarks.Mark]) -> JournalFailure? {
    state.withLock { optional in
      guard var state = optional.take() else { return nil }
      defer { optional = state }
      let changes = marks.map { (mark: $0, kind: state.marks.apply($0)) }.filter { $0.kind != .unchanged }
      state.append(changes.flatMap(\.mark.line.utf8), isDurable: changes.contains { $0.kind == .lowered })
      // Only after the append, so that each reader either gets the marks or is noticed.
      if watch?.poll() ?? true { state.needsReplacement = true }
      do throws(FileError) { if state.needsReplacement { try replaceLive(&state) } } catch {
        return error.journalFailure
      }
      return nil
    }
  }

  private func replaceLive(_ state: inout State) throws(FileError) {
    guard try !stamp.isCopy else {
      state.body = nil
      return state.marks.compact()
    }
    // That check was a read too.
    _ = watch?.poll()
    var marks = state.marks
    marks.compact()
    state.body = try stamp.live.replace(body: marks.bytes)
    state.marks = marks
    state.appendedBytes = 0
    state.needsReplacement = false
    if try stamp.main.isCopy == nil { _ = try? stamp.main.replace() }
  }

  /// A log that cannot be examined counts as empty.
  private func length(of log: LogID) -> Int { (try? directory.byteCount(of: log)) ?? 0 }

  /// Recovery resumes a batch whose `ended` log has no intact record, as in a copy that was made during its write.
  private func hasEnded(_ batch: UUIDv7) -> Bool {
    let log = LogID(batch, .ended)
    var hasRecord = false
    do {
      _ = try directory.scan(log) { _, _ in
        hasRecord = true
        return true
      }
    } catch {
      // Recovery does not resume a batch that it cannot read.
      return length(of: log) > 0
    }
    return hasRecord
  }

  private func measureMarks(after stored: HighWaterMarks, ended: Set<UUIDv7>) -> HighWaterMarks {
    // Without a listing, no batch is known to have ended or to be missing.
    guard let owners = try? directory.owners else { return HighWaterMarks(indispensable: stored.indispensable) }
    var marks = HighWaterMarks(
      horizon: UUIDv7(at: WallClock.now, random: 0, 0), indispensable: stored.indispensable.intersection(owners))
    for owner in owners {
      guard !ended.contains(owner) else {
        marks.apply(.horizon(owner))
        continue
      }
      for log in LogID.Kind.allCases.map({ LogID(owner, $0) }) where log.kind != .ended {
        marks.apply(.length(log, length(of: log)))
      }
    }
    return marks
  }
}
