import Batch
import Clockwork
import Loop

/// The contents of the journal's file `DIR/worked`. It records the cumulative uptime: the total time that coordinators
/// have run with this journal. Retention uses this clock so that downtime does not age batches.
struct UptimeRecord: Sendable {
  /// The cumulative uptime in milliseconds, or 0 if none is recorded.
  var uptime: Int64 = 0
  /// Past clock readings, used to detect that the wall clock was changed while no coordinator ran.
  var clock = ClockHistory()
}

/// Reading and writing the uptime file, and cleaning up after interrupted writes of the journal's metadata files.
extension JournalDirectory {
  private static let maxUptimeFileBytes = 16 << 10

  /// The stored record, or an empty one if the file cannot be read.
  var uptimeRecord: UptimeRecord {
    guard let bytes = try? File.contents(at: "\(path)/worked", limit: Self.maxUptimeFileBytes) else {
      return UptimeRecord()
    }
    let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
    // A file from the first release has only the first line.
    return UptimeRecord(uptime: lines.first.flatMap { Int64($0) } ?? 0, clock: ClockHistory(lines.dropFirst()))
  }

  /// Saves the cumulative uptime together with a current clock reading.
  func save(uptime: Int64) {
    var clock = uptimeRecord.clock
    if let now = ClockHistory.Reading.now { clock.record(now) }
    // A failure is ignored, because losing a minute of uptime only makes batches seem a minute younger.
    _ = try? AtomicFile.write(Array("\(uptime)\n\(clock.text)".utf8), to: "\(path)/worked")
  }

  /// Removes the temporary files left by processes that exited during an atomic write of a metadata file.
  func removeTemporaryFiles() throws(FileError) {
    let destinations = BackupFormat.metadataNames + [StampFile.name]
    for directory in [path, JournalStamp(directory: path).live.directory] {
      for name in try Directory.names(in: directory) {
        // `AtomicFile` names a temporary file after its destination, plus a dot and six characters.
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, destinations.contains(String(parts[0])), parts[1].utf8.count == 6 else { continue }
        try? Directory.removeFile("\(directory)/\(name)")
      }
    }
  }
}
