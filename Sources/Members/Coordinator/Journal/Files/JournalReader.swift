import Batch
package import Clockwork
import Loop

/// Reads a batch's results directly from a journal directory, whether or not a coordinator is using it. Blocks.
package enum JournalReader {
  package struct Failure: Error, Equatable {
    /// The cause and the remedy, as a message for the user.
    package let text: String
  }

  /// - Parameters:
  ///   - path: the coordinator's `--data` directory.
  ///   - after: results with a sequence number (`seq`) up to this one are skipped.
  ///   - take: receives each result as a line of NDJSON, including the line break, and returns false to stop reading.
  /// - Returns: a description of any corrupt or missing data for the user, or nil if there is none.
  package static func readResults(
    of id: UUIDv7, in path: String, after: Int, _ take: (ArraySlice<UInt8>) -> Bool
  ) throws(Failure) -> String? {
    let folder = JournalFolder(path: path)
    var found = FoundResults(after: after)
    let read: JournalFolder.Scan?
    // Read the end record before the results. A batch that ends in between then does not seem to be missing results.
    let ended = try? folder.readEnded(id)?.batch
    do throws(FileError) {
      read = try folder.scan(LogID(id, .results)) { _, payload in found.take(payload, take) }
    } catch {
      throw Failure(text: error.text)
    }
    // The results of a batch are readable even if its task log is lost.
    guard read != nil || Directory.exists(folder.path(of: id)) else {
      throw Failure(text: "\(path) contains no batch \(id.text); `ls \(path)/batches` lists its batches")
    }
    if ended?.isGone == true {
      throw Failure(text: "the results of batch \(id.text) were deleted by retention (--keep)")
    }
    // If the caller stopped early, corruption is not reported.
    guard !found.isBrokenOff else { return nil }
    var damage: [String] = []
    if let scanner = read?.scanner {
      if let first = scanner.corruptRanges.first {
        let place = "\(scanner.corruptBytes) bytes of results.log are corrupt, starting at byte \(first.offset)"
        damage.append("\(place): their records are lost")
      }
    } else {
      damage.append("results.log is missing")
    }
    // Each task of an ended batch has exactly one result.
    if let total = ended?.outcome.progress.counts.total, found.count < total {
      damage.append("\(total - found.count) of \(total) results are missing")
    }
    return damage.isEmpty ? nil : damage.joined(separator: "; ")
  }
}

/// Extracts the results from the records of a log, in order and without duplicates.
private struct FoundResults {
  let after: Int
  private var newest = 0
  private(set) var count = 0
  private(set) var isBrokenOff = false

  init(after: Int) { self.after = after }

  mutating func take(_ payload: ArraySlice<UInt8>, _ take: (ArraySlice<UInt8>) -> Bool) -> Bool {
    // Results are logged in order of `seq`, so a result that is out of order is a duplicate.
    guard case .result(let result)? = JournalRecord(payload), Int(result.seq) > newest else { return true }
    newest = Int(result.seq)
    count += 1
    guard newest > after else { return true }
    isBrokenOff = !take(result.line)
    return !isBrokenOff
  }
}
