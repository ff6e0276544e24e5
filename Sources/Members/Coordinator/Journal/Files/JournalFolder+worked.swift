import Clockwork
import Loop

/// How time went by for those who worked with a folder: `DIR/worked`.
struct WorkRecord: Sendable {
  /// How long coordinators have worked with the folder, in milliseconds; 0 where nothing says so.
  var workedTime: Int64 = 0
  var clock = ClockHistory()
}

extension JournalFolder {
  private static let workedBytes = 16 << 10

  var worked: WorkRecord {
    guard let bytes = try? File.contents(at: "\(path)/worked", limit: Self.workedBytes) else { return WorkRecord() }
    let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
    // The first release wrote that line alone.
    return WorkRecord(workedTime: lines.first.flatMap { Int64($0) } ?? 0, clock: ClockHistory(lines.dropFirst()))
  }

  func keep(workedTime: Int64) {
    var clock = worked.clock
    if let now = ClockHistory.Reading.now { clock.note(now) }
    // A minute that is lost makes batches a minute younger.
    _ = try? AtomicFile.write(Array("\(workedTime)\n\(clock.text)".utf8), to: "\(path)/worked")
  }

  /// Removes what processes left that ended before a small file had its name.
  func removeHalfWritten() throws(FileError) {
    for name in try Directory.names(in: path) {
      // As `AtomicFile` calls them.
      let parts = name.split(separator: ".", omittingEmptySubsequences: false)
      guard parts.count == 2, ["worked", "format", "identity", "term"].contains(parts[0]), parts[1].utf8.count == 6
      else {
        continue
      }
      try? Directory.removeFile("\(path)/\(name)")
    }
  }
}
