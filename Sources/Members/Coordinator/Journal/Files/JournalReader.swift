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
  ///   - onResult: receives each result as a line of NDJSON, including the line break, and returns false to stop
  ///     reading.
  /// - Returns: a description of any corrupt or missing data for the user, or nil if there is none.
  package static func readResults(
    of id: UUIDv7, in path: String, after: Int, _ onResult: (ArraySlice<UInt8>) -> Bool
  ) throws(Failure) -> String? {
    let directory = JournalDirectory(path: path)
    var filter = ResultFilter(after: after)
    let scan: JournalDirectory.Scan?
    // Read the end record before the results. A batch that ends in between then does not seem to be missing results.
    let ended = try? directory.readEnded(id)?.batch
    do throws(FileError) {
      scan = try directory.scan(LogID(id, .results)) { _, payload in filter.process(payload, onResult) }
    } catch {
      throw Failure(text: error.text)
    }
    // The results of a batch are readable even if its task log is lost.
    guard scan != nil || Directory.exists(directory.path(of: id)) else {
      throw Failure(text: "\(path) contains no batch \(id.text); `ls \(path)/batches` lists its batches")
    }
    if ended?.isDeleted == true {
      throw Failure(text: "the results of batch \(id.text) were deleted by retention (--keep)")
    }
    // If the caller stopped early, corruption is not reported.
    guard !filter.isStopped else { return nil }
    var problems: [String] = []
    if let scanner = scan?.scanner {
      if let first = scanner.corruptRanges.first {
        let location = "\(scanner.corruptBytes) bytes of results.log are corrupt, starting at byte \(first.offset)"
        problems.append("\(location): their records are lost")
      }
    } else {
      problems.append("results.log is missing")
    }
    // Each task of an ended batch has exactly one result.
    if let total = ended?.outcome.progress.counts.total, filter.count < total {
      problems.append("\(total - filter.count) of \(total) results are missing")
    }
    return problems.isEmpty ? nil : problems.joined(separator: "; ")
  }
}

/// Extracts the results from the records of a log, in order and without duplicates.
private struct ResultFilter {
  let after: Int
  private var lastSeq = 0
  private(set) var count = 0
  private(set) var isStopped = false

  init(after: Int) { self.after = after }

  mutating func process(_ payload: ArraySlice<UInt8>, _ take: (ArraySlice<UInt8>) -> Bool) -> Bool {
    // Results are logged in order of `seq`, so a result that is out of order is a duplicate.
    guard case .result(let result)? = JournalRecord(payload), Int(result.seq) > lastSeq else { return true }
    lastSeq = Int(result.seq)
    count += 1
    guard lastSeq > after else { return true }
    isStopped = !take(result.line)
    return !isStopped
  }
}
